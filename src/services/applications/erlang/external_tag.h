// The tags of Erlang's external term format.
#pragma once

#include <cstdint>

namespace asterism::applications {

enum ExternalTag : uint8_t {
  new_float_ext = 70,
  bit_binary_ext = 77,
  new_pid_ext = 88,
  new_port_ext = 89,
  newer_reference_ext = 90,
  small_integer_ext = 97,
  integer_ext = 98,
  atom_ext = 100,
  small_tuple_ext = 104,
  large_tuple_ext = 105,
  nil_ext = 106,
  string_ext = 107,
  list_ext = 108,
  binary_ext = 109,
  small_big_ext = 110,
  large_big_ext = 111,
  new_fun_ext = 112,
  export_ext = 113,
  small_atom_ext = 115,
  map_ext = 116,
  atom_utf8_ext = 118,
  small_atom_utf8_ext = 119,
  v4_port_ext = 120,
  version_magic = 131,
};

}  // namespace asterism::applications
