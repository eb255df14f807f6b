// Lua's values as terms.
//
// Lua raises errors by longjmp. A function that is marked "raises" has no local with a destructor, and neither may its
// callers up to Lua.
#pragma once

#include <array>
#include <functional>
#include <lua.hpp>

#include "engine/base/result.h"
#include "services/applications/erlang/term.h"
#include "services/applications/lua/heap.h"

namespace asterism::applications::lua {

inline constexpr size_t string_bytes_max = 2 << 20;

/// Pushes the metatables of tuples, of maps and of the userdata that hold all other terms. Raises.
void push_metatables(lua_State* state);
inline constexpr int tables_between_checks = 16;
/// The atoms, pids and references that were taken last. A process mostly talks to the same few others.
class RecentTerms {
 public:
  /// Errors: those of decode_term().
  Result<Term> decode(BytesView encoded);

 private:
  std::array<std::pair<Bytes, Term>, 4> terms_;
  size_t oldest_ = 0;
};
/// The values from `first` to the top of the stack, as a tuple. `may_go_on` is asked after so many tables. Errors:
/// invalid_argument, too_large.
Result<Term> take_terms(lua_State* state, int first, RecentTerms& recent, const std::function<bool()>& may_go_on);
/// Equal atoms, pids and references are the same userdata. So is a map with a key that Lua would change, such as 1.0.
/// `scratch` is overwritten. Raises.
void push_term(lua_State* state, const Term& term, Bytes& scratch);

/// Of a table, a function or a coroutine; 0 for the functions of the library that are written in C.
Serial serial_of(lua_State* state, int index);
/// Of a string or a userdata.
BytesView bytes_at(lua_State* state, int index);
/// Whether the value's metatable is the one that the registry has under the address of `key`.
bool has_metatable(lua_State* state, int index, const char& key);
/// Whether the table stays a map when it is empty or has the keys of a list.
bool is_marked_as_map(lua_State* state, int index);
/// `index` is positive.
void mark_as_map(lua_State* state, int index);
/// Its address is the registry's key of a second metatable of maps, for key_order.h.
inline constexpr char watched_map_key = 0;
/// `mode` is its __mode. Raises.
void push_weak_table(lua_State* state, const char* mode);

}  // namespace asterism::applications::lua
