// The client's messages of PostgreSQL's extended protocol. Pure. Decoders take any bytes, their results point into
// those, and their errors are invalid_argument. They reject a name of a statement or portal above `name_bytes_max`.
#pragma once

#include "front/postgres/wire.h"

namespace asterism::postgres_wire {

struct ParseRequest {
  std::string_view name, text;
  std::vector<uint32_t> types{};  // 0: the server infers it

  static Result<ParseRequest> decode(BytesView body, size_t name_bytes_max = SIZE_MAX);
  void append_to(Bytes& out) const;
};

struct Parameter {
  std::optional<BytesView> value;
  uint16_t format = 0;  // 1: binary
};

struct BindRequest {
  std::string_view portal{}, statement{};
  std::vector<Parameter> parameters{};
  BytesView result_formats{"\0\0", 2};  // with their number

  static Result<BindRequest> decode(BytesView body, size_t name_bytes_max = SIZE_MAX);
  void append_to(Bytes& out) const;
};

/// Of Describe and Close.
struct Subject {
  static constexpr char statement = 'S', portal = 'P';
  char kind = statement;
  std::string_view name;

  static Result<Subject> decode(BytesView body, size_t name_bytes_max = SIZE_MAX);
  void append_to(Bytes& out, char type) const;
};

struct ExecuteRequest {
  std::string_view portal{};
  uint32_t rows_max = 0;  // 0: all

  static Result<ExecuteRequest> decode(BytesView body, size_t name_bytes_max = SIZE_MAX);
  void append_to(Bytes& out) const;
};

void append_query(Bytes& out, std::string_view text);
/// The types of a ParameterDescription.
std::vector<uint32_t> described_types(BytesView body);

}  // namespace asterism::postgres_wire
