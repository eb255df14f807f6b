#include "services/keys/resp/request.h"

#include <array>

#include "engine/base/ascii.h"
#include "engine/base/large_bytes.h"
#include "services/keys/limits.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/reply.h"

namespace asterism::keys::resp {

namespace {

constexpr BytesView spaces = " \t\r\n\v\f";
constexpr size_t crlf_bytes = 2;

std::unexpected<Error> protocol_error(std::string_view what) {
  return fail(ErrorCode::corrupt, "Protocol error: {}", what);
}

/// `rest` begins behind a backslash within double quotes, and is not empty.
char take_escaped(BytesView& rest) {
  Bytes byte;
  if (rest[0] == 'x' && rest.size() >= 3 && from_hex(rest.substr(1, 2), byte)) {
    rest.remove_prefix(3);
    return byte[0];
  }
  const char letter = rest[0];
  rest.remove_prefix(1);
  const size_t known = BytesView("nrtba").find(letter);
  return known == BytesView::npos ? letter : "\n\r\t\b\a"[known];
}

std::optional<Bytes> take_word(BytesView& rest) {
  Bytes word;
  char quote = 0;
  while (!rest.empty() && (quote != 0 || !spaces.contains(rest[0]))) {
    const char letter = rest[0];
    rest.remove_prefix(1);
    if (quote == 0 && (letter == '"' || letter == '\'')) {
      quote = letter;
    } else if (quote != 0 && letter == quote) {
      const bool ends_word = rest.empty() || spaces.contains(rest[0]);
      return ends_word ? std::optional(word) : std::nullopt;
    } else if (letter == '\\' && !rest.empty() && (quote == '"' || (quote == '\'' && rest[0] == '\''))) {
      word += take_escaped(rest);
    } else {
      word += letter;
    }
  }
  return quote == 0 ? std::optional(word) : std::nullopt;
}

/// Removes a line such as "$12" with its CRLF, if its number is short and plain.
std::optional<size_t> take_head(BytesView& in, char type) {
  constexpr size_t digits_max = 6;
  if (in.size() < 2 || in[0] != type || in[1] == '0') return std::nullopt;
  size_t number = 0, end = 1;
  for (; end < in.size() && end <= digits_max && is_digit(in[end]); ++end)
    number = 10 * number + static_cast<size_t>(in[end] - '0');
  if (end == 1 || end + crlf_bytes > in.size() || in[end] != '\r' || in[end + 1] != '\n') return std::nullopt;
  in.remove_prefix(end + crlf_bytes);
  return number;
}

/// Packs a request of a few arguments that has arrived whole, with one allocation. Leaves any other to the reader.
std::optional<Bytes> take_usual_request(BytesView& in, size_t bytes_max) {
  constexpr size_t usual_arguments_max = 16, size_bytes_max = 3;
  BytesView rest = in;
  const std::optional<size_t> count = take_head(rest, '*');
  if (!count || *count > usual_arguments_max) return std::nullopt;
  std::array<BytesView, usual_arguments_max> all;
  const std::span arguments(all.data(), *count);
  size_t room = 0;
  for (BytesView& argument : arguments) {
    const std::optional<size_t> size = take_head(rest, '$');
    if (!size || *size + crlf_bytes > rest.size()) return std::nullopt;
    argument = rest.substr(0, *size);
    rest.remove_prefix(*size + crlf_bytes);
    room += size_bytes_max + *size;
  }
  if (room > bytes_max) return std::nullopt;
  in = rest;
  Bytes packed;
  packed.resize_and_overwrite(room + varint_bytes_max, [&](char* data, size_t) {
    size_t end = 0;
    for (const BytesView argument : arguments) {
      end += store_varint(data + end, argument.size());
      end += argument.copy(data + end, argument.size());
    }
    return end;
  });
  return packed;
}

}  // namespace

Bytes pack(std::span<const BytesView> arguments) {
  Bytes packed;
  for (const BytesView argument : arguments) {
    ByteWriter(packed).varint(argument.size());
    append_in_slices(packed, argument);
  }
  return packed;
}

void unpack(BytesView packed, std::vector<BytesView>& arguments) {
  constexpr size_t usual_arguments_max = 8;
  arguments.clear();
  arguments.reserve(usual_arguments_max);
  for (ByteReader in(packed); !in.at_end();) arguments.push_back(in.sized());
}

void write_request(std::span<const BytesView> arguments, Bytes& out) {
  Reply request(out, Protocol::resp2);
  request.array(arguments.size());
  for (const BytesView argument : arguments) request.bulk(argument);
}

std::optional<std::vector<Bytes>> split_line(BytesView line) {
  std::vector<Bytes> words;
  for (size_t start = 0; (start = line.find_first_not_of(spaces)) != BytesView::npos;) {
    line.remove_prefix(start);
    std::optional<Bytes> word = take_word(line);
    if (!word) return std::nullopt;
    words.push_back(std::move(*word));
  }
  return words;
}

Result<std::optional<Bytes>> RequestReader::take(BytesView& in) {
  if (arguments_left_ == 0 && bytes_left_ == 0)
    if (std::optional<Bytes> usual = take_usual_request(in, bytes_max)) return usual;
  while (arguments_left_ > 0 || bytes_left_ > 0 || packed_.empty()) {
    if (in.empty()) return std::nullopt;
    if (bytes_left_ > 0) {
      const BytesView piece = in.substr(0, bytes_left_);
      // Growing by steps would copy so much at once that it holds the loop. Untouched room takes no memory.
      if (packed_.size() > request_bytes_max) packed_.reserve(bytes_max + varint_bytes_max);
      packed_.append(piece.substr(0, bytes_left_ - std::min(bytes_left_, crlf_bytes)));
      bytes_left_ -= piece.size();
      in.remove_prefix(piece.size());
      continue;
    }
    const size_t end = in.substr(0, line_bytes_max).find('\n');
    if (end == BytesView::npos && in.size() >= line_bytes_max) return protocol_error("too big inline request");
    if (end == BytesView::npos) return std::nullopt;
    BytesView line = in.substr(0, end);
    in.remove_prefix(end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    TRY_STATUS(arguments_left_ > 0 ? begin_argument(line) : begin_request(line));
  }
  return std::exchange(packed_, {});
}

Status RequestReader::begin_request(BytesView line) {
  if (line.starts_with('*')) {
    const std::optional<int64_t> count = parse_integer(line.substr(1));
    if (!count || std::cmp_greater(*count, arguments_max)) return protocol_error("invalid multibulk length");
    arguments_left_ = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
    return {};
  }
  const std::optional<std::vector<Bytes>> words = split_line(line);
  if (!words) return protocol_error("unbalanced quotes in request");
  for (const Bytes& word : *words) ByteWriter(packed_).sized(word);
  return {};
}

Status RequestReader::begin_argument(BytesView line) {
  if (!line.starts_with('$')) return protocol_error(fmt::format("expected '$', got '{}'", line.substr(0, 1)));
  const int64_t length = parse_integer(line.substr(1)).value_or(-1);
  if (length < 0 || std::cmp_greater(length, string_bytes_max)) return protocol_error("invalid bulk length");
  const auto size = static_cast<uint64_t>(length);
  if (packed_.size() + size > bytes_max)
    return fail(ErrorCode::too_large, "Protocol error: a command has at most {} bytes", bytes_max);
  ByteWriter(packed_).varint(size);
  bytes_left_ = size + crlf_bytes;
  --arguments_left_;
  return {};
}

}  // namespace asterism::keys::resp
