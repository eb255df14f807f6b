// Reads the line `#!lua flags=…` with which a script may begin. Pure.
#pragma once

#include "services/keys/script/script.h"

namespace asterism::keys::script {

/// Removes the line, if there is one, but not its line break, so that errors name the right lines.
/// Errors: invalid_argument with Redis's text.
Result<Flags> take_shebang(BytesView& source);

}  // namespace asterism::keys::script
