// The services that the build has chosen (docs/internals/building.md).
#pragma once

namespace asterism {

/// Fills all_services() and lacking_services(). Once, before anything else.
void add_built_services();

}  // namespace asterism
