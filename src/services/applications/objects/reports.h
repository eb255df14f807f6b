// What the route `objects` shows.
#pragma once

#include "services/applications/erlang/term.h"
#include "services/applications/objects/store.h"

namespace asterism::applications::objects {

/// A map with `key`, `state` and `timers`.
Task<Result<Term>> show_object(Store& store, uint64_t application, Term key, Instant deadline);
/// A map with some `keys`, and `next` unless they are the last. Without `after`, which is such a `next`, it also has
/// the counts of all objects.
Task<Result<Term>> list_objects(Store& store, uint64_t application, std::optional<Term> after, Instant deadline);

}  // namespace asterism::applications::objects
