// Finds what a request asks for below its root: a file, a page, a block, an archive, or a rule of _redirects.
#pragma once

#include "services/content/unixfs/content_path.h"
#include "services/content/web/representation.h"

namespace asterism::content::web {

/// `root`: the path that the target's root stands for. `now` dates the members of a tar. Not for Format::ipns_record.
/// The source must outlive the answer. Errors: those of the source, of unixfs/ and of redirects_file.h.
Task<Result<Answer>> look_up(BlockSource& source, const Question& question, ContentPath root, WallTime now);

}  // namespace asterism::content::web
