// Lua's values as terms, and the order of a table's keys.
//
// Lua raises errors by longjmp. A function that is marked "raises" has no local with a destructor, and neither may its
// callers up to Lua.
#pragma once

#include <functional>
#include <lua.hpp>

#include "application/erlang/term.h"
#include "base/result.h"

namespace asterism::application::lua {

inline constexpr size_t string_bytes_max = 2 << 20;

/// Pushes the metatables of tuples, of maps and of the userdata that hold all other terms. Raises.
void push_metatables(lua_State* state);
/// The values from `first` to the top of the stack, as a tuple. `may_go_on` is asked for each table. Errors:
/// invalid_argument, too_large.
Result<Term> take_terms(lua_State* state, int first, const std::function<bool()>& may_go_on);
/// Equal atoms, pids and references are the same userdata. `scratch` is overwritten. Raises.
void push_term(lua_State* state, const Term& term, Bytes& scratch);

/// The allocator puts this number in front of each block. It counts tables, functions and coroutines.
using Serial = uint64_t;
/// Of a table, a function or a coroutine; 0 for the functions of the library that are written in C.
Serial serial_of(lua_State* state, int index);

/// Numbers, strings, booleans, terms, then objects by their age. It refers to the value, which must stay alive.
struct KeyOrder {
  int rank = 0;
  long double number = 0;
  BytesView text{};
  lua_Integer place = 0;  // for the caller; not compared

  static KeyOrder of(lua_State* state, int index);
  bool operator<(const KeyOrder& other) const {
    return std::tie(rank, number, text) < std::tie(other.rank, other.number, other.text);
  }
};

}  // namespace asterism::application::lua
