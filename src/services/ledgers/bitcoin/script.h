// Scripts as bytes: reading their instructions, numbers and known forms, and writing them.
#pragma once

#include <cstdint>
#include <optional>

#include "services/ledgers/bitcoin/hash.h"
#include "services/ledgers/bitcoin/opcode.h"

namespace asterism::bitcoin {

inline constexpr size_t number_bytes_max = 4;  // of what arithmetic takes; results may be longer

struct Instruction {
  uint8_t opcode = op_0;
  BytesView data;  // what it pushes; a view of the script
};

/// The next instruction. Nothing at the end, and where a push is longer than what is left: then the reader has failed.
std::optional<Instruction> read_instruction(ByteReader& script);

/// Appends the instruction that pushes these bytes, which have a size before them even where one opcode would do.
void write_push(Bytes& script, BytesView data);
/// Appends the shortest instruction that pushes this number.
void write_push(Bytes& script, int64_t number);
/// Whether no shorter instruction pushes the same as this one of OP_0 to OP_PUSHDATA4.
bool is_minimal_push(const Instruction& push);

/// Little-endian, with the sign in the last byte's highest bit. Nothing where it is too long or, if asked, where a
/// shorter form exists.
std::optional<int64_t> parse_number(BytesView bytes, bool must_be_minimal, size_t bytes_max = number_bytes_max);
Bytes format_number(int64_t number);
/// Neither zero nor negative zero.
bool is_true(BytesView bytes);

bool has_only_pushes(BytesView script);
/// OP_HASH160, a hash, OP_EQUAL: the spender shows the script with that hash (BIP 16).
bool is_pay_to_script_hash(BytesView script);

struct WitnessProgram {
  uint8_t version = 0;
  BytesView program;
};
/// BIP 141.
std::optional<WitnessProgram> parse_witness_program(BytesView script);

/// Removes each instruction that pushes `data` as write_push would, and returns how many there were.
size_t remove_pushes(Bytes& script, BytesView data);
Bytes without_code_separators(BytesView script);

}  // namespace asterism::bitcoin
