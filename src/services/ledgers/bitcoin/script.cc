#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {
namespace {

constexpr uint8_t sign_bit = 0x80;
uint8_t last_byte(BytesView bytes) { return static_cast<uint8_t>(bytes.back()); }

}  // namespace

std::optional<Instruction> read_instruction(ByteReader& script) {
  if (script.at_end()) return std::nullopt;
  Instruction instruction{.opcode = script.u8(), .data = {}};
  size_t size = 0;
  if (instruction.opcode < op_pushdata1) {
    size = instruction.opcode;
  } else if (instruction.opcode == op_pushdata1) {
    size = script.u8();
  } else if (instruction.opcode == op_pushdata2) {
    size = script.u16_le();
  } else if (instruction.opcode == op_pushdata4) {
    size = script.u32_le();
  }
  instruction.data = script.raw(size);
  if (script.failed()) return std::nullopt;
  return instruction;
}

void write_push(Bytes& script, BytesView data) {
  ByteWriter out(script);
  if (data.size() < op_pushdata1) {
    out.u8(static_cast<uint8_t>(data.size()));
  } else if (data.size() <= 0xff) {
    out.u8(op_pushdata1);
    out.u8(static_cast<uint8_t>(data.size()));
  } else if (data.size() <= 0xffff) {
    out.u8(op_pushdata2);
    out.u16_le(static_cast<uint16_t>(data.size()));
  } else {
    out.u8(op_pushdata4);
    out.u32_le(static_cast<uint32_t>(data.size()));
  }
  out.raw(data);
}

void write_push(Bytes& script, int64_t number) {
  if (number == 0) {
    script.push_back(op_0);
  } else if (number >= -1 && number <= 16) {
    script.push_back(static_cast<char>(op_reserved + number));
  } else {
    write_push(script, format_number(number));
  }
}

bool is_minimal_push(const Instruction& push) {
  const BytesView data = push.data;
  if (data.empty()) return push.opcode == op_0;
  const uint8_t first = static_cast<uint8_t>(data[0]);
  if (data.size() == 1 && ((first >= 1 && first <= 16) || first == 0x81)) return false;
  if (data.size() < op_pushdata1) return push.opcode == data.size();
  if (data.size() <= 0xff) return push.opcode == op_pushdata1;
  return data.size() > 0xffff || push.opcode == op_pushdata2;
}

std::optional<int64_t> parse_number(BytesView bytes, bool must_be_minimal, size_t bytes_max) {
  if (bytes.size() > bytes_max) return std::nullopt;
  if (bytes.empty()) return 0;
  // A last byte without value is there only for the sign, when the byte before it has no room for one.
  const bool is_longer_than_needed =
      (last_byte(bytes) & ~sign_bit) == 0 &&
      (bytes.size() == 1 || (last_byte(bytes.substr(0, bytes.size() - 1)) & sign_bit) == 0);
  if (must_be_minimal && is_longer_than_needed) return std::nullopt;
  int64_t magnitude = last_byte(bytes) & ~sign_bit;
  for (size_t i = bytes.size() - 1; i > 0; --i) magnitude = magnitude << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return (last_byte(bytes) & sign_bit) != 0 ? -magnitude : magnitude;
}

Bytes format_number(int64_t number) {
  Bytes bytes;
  for (uint64_t rest = number < 0 ? -static_cast<uint64_t>(number) : number; rest != 0; rest >>= 8) {
    bytes.push_back(static_cast<char>(rest));
  }
  if (!bytes.empty() && (last_byte(bytes) & sign_bit) != 0) bytes.push_back(0);
  if (number < 0) bytes.back() = static_cast<char>(last_byte(bytes) | sign_bit);
  return bytes;
}

bool is_true(BytesView bytes) {
  const size_t first = bytes.find_first_not_of('\0');
  return first != BytesView::npos && (first + 1 != bytes.size() || last_byte(bytes) != sign_bit);
}

bool has_only_pushes(BytesView script) {
  ByteReader reader(script);
  while (const auto instruction = read_instruction(reader)) {
    if (instruction->opcode > op_16) return false;
  }
  return !reader.failed();
}

bool is_pay_to_script_hash(BytesView script) {
  return script.size() == 23 && static_cast<uint8_t>(script[0]) == op_hash160 && script[1] == sizeof(Hash160) &&
         last_byte(script) == op_equal;
}

std::optional<WitnessProgram> parse_witness_program(BytesView script) {
  if (script.size() < 4 || script.size() > 42 || static_cast<size_t>(script[1]) + 2 != script.size())
    return std::nullopt;
  const uint8_t opcode = static_cast<uint8_t>(script[0]);
  if (opcode != op_0 && (opcode < op_1 || opcode > op_16)) return std::nullopt;
  return WitnessProgram{static_cast<uint8_t>(opcode == op_0 ? 0 : opcode - op_reserved), script.substr(2)};
}

size_t remove_pushes(Bytes& script, BytesView data) {
  Bytes removed, kept;
  write_push(removed, data);
  size_t count = 0;
  ByteReader reader(script);
  while (true) {
    for (; reader.rest().starts_with(removed); ++count) reader.raw(removed.size());
    const BytesView rest = reader.rest();
    if (!read_instruction(reader)) {
      kept.append(rest);
      break;
    }
    kept.append(rest.substr(0, rest.size() - reader.remaining()));
  }
  if (count > 0) script = std::move(kept);
  return count;
}

Bytes without_code_separators(BytesView script) {
  Bytes kept;
  ByteReader reader(script);
  while (true) {
    const BytesView rest = reader.rest();
    const auto instruction = read_instruction(reader);
    if (!instruction) return kept.append(rest);
    if (instruction->opcode != op_codeseparator) kept.append(rest.substr(0, rest.size() - reader.remaining()));
  }
}

}  // namespace asterism::bitcoin
