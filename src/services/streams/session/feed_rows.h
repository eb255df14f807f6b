// Runs SELECT … FROM changes(name).
#pragma once

#include "services/streams/session/rows.h"

namespace asterism::streams::session {

/// Context and requester must outlive the result.
Task<SqlResult<std::unique_ptr<RowSource>>> open_feed(Context& context, const Requester& requester,
                                                      std::shared_ptr<const statement::Follow> follow);

}  // namespace asterism::streams::session
