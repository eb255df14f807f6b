// Runs SELECT … FROM changes(name).
#pragma once

#include "services/streams/session/rows.h"

namespace asterism::streams::session {

/// Context and requester must outlive the result. A feed that `is_costly` is never evaluated on the core.
Task<SqlResult<std::unique_ptr<RowSource>>> open_feed(Context& context, const Requester& requester,
                                                      std::shared_ptr<const statement::Follow> follow, bool is_costly);

}  // namespace asterism::streams::session
