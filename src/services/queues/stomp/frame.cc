#include "services/queues/stomp/frame.h"

#include "engine/base/parse_as.h"
#include "services/queues/limits.h"

namespace asterism::queues::stomp {

namespace {

/// Each character, and the letter that stands for it behind a backslash.
constexpr BytesView escaped_characters = "\\\n:\r", escape_letters = "\\ncr";

bool has_escapes(BytesView command, Version version) {
  return version != Version::v1_0 && !command.starts_with("CONNECT");
}

Result<Bytes> unescaped(BytesView text) {
  Bytes plain;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '\\';
    const size_t which = is_escape && ++i < text.size() ? escape_letters.find(text[i]) : BytesView::npos;
    if (is_escape && which == BytesView::npos) return fail(ErrorCode::corrupt, "a header has an undefined escape");
    plain += is_escape ? escaped_characters[which] : text[i];
  }
  return plain;
}

/// What the version cannot express becomes a space, so that no text begins another header or frame.
void append_escaped(Bytes& out, BytesView text, Version version, bool is_name) {
  for (const char c : text) {
    const size_t which = escaped_characters.find(c);
    const bool can_escape = version == Version::v1_2 || (version == Version::v1_1 && c != '\r');
    if (which != BytesView::npos && can_escape)
      out += {'\\', escape_letters[which]};
    else
      out += c == '\0' || c == '\n' || c == '\r' || (c == ':' && is_name) ? ' ' : c;
  }
}

}  // namespace

std::optional<BytesView> Frame::header(BytesView name) const {
  for (const auto& [each, value] : headers)
    if (each == name) return value;
  return std::nullopt;
}

Result<BytesView> Frame::required(BytesView name) const {
  if (const BytesView value = header(name).value_or(""); !value.empty()) return value;
  return fail(ErrorCode::invalid_argument, "{} needs the header '{}'", command, name);
}

Result<std::optional<uint64_t>> Frame::number(BytesView name, uint64_t most) const {
  const std::optional<BytesView> digits = header(name);
  if (!digits) return std::nullopt;
  const auto value = parse_as<uint64_t>(*digits);
  if (value && *value <= most) return *value;
  return fail(ErrorCode::invalid_argument, "the header '{}' must be a number from 0 to {}", name, most);
}

void Frame::append_to(Bytes& out, Version version) const {
  if (!has_escapes(command, version)) version = Version::v1_0;
  out.append(command) += '\n';
  for (const auto& [name, value] : headers) {
    append_escaped(out, name, version, true);
    out += ':';
    append_escaped(out, value, version, false);
    out += '\n';
  }
  out += '\n';
  out.append(body) += '\0';
}

Status FrameDecoder::take_line(BytesView line, Version version) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (frame_.command.empty()) {
    frame_.command = line;
    head_bytes_ = line.size();
    return {};
  }
  has_head_ = line.empty();
  if (has_head_) return {};
  const size_t colon = line.find(':');
  if (colon == BytesView::npos) return fail(ErrorCode::corrupt, "a header lacks its colon");
  if (frame_.headers.size() == Frame::headers_max)
    return fail(ErrorCode::too_large, "a frame has at most {} headers", Frame::headers_max);
  auto& [name, value] = frame_.headers.emplace_back(line.substr(0, colon), line.substr(colon + 1));
  if (!has_escapes(frame_.command, version)) return {};
  TRY(name, unescaped(name));
  TRY(value, unescaped(value));
  return {};
}

Result<std::optional<Frame>> FrameDecoder::take(BytesView& bytes, Version version) {
  while (!has_head_) {
    const size_t end = bytes.find('\n', searched_);
    searched_ = std::min(end, bytes.size());
    if (head_bytes_ + searched_ > Frame::head_bytes_max)
      return fail(ErrorCode::too_large, "the headers of a frame have at most {} KiB", Frame::head_bytes_max >> 10);
    if (end == BytesView::npos) return std::nullopt;
    head_bytes_ += std::exchange(searched_, 0) + 1;
    TRY_STATUS(take_line(bytes.substr(0, end), version));
    bytes.remove_prefix(end + 1);
  }
  TRY(const std::optional<uint64_t> length, frame_.number("content-length", body_bytes_max));
  const size_t end = searched_ = length ? *length : std::min(bytes.find('\0', searched_), bytes.size());
  if (end > body_bytes_max) return fail(ErrorCode::too_large, "a message has at most {} MiB", body_bytes_max >> 20);
  if (end >= bytes.size()) return std::nullopt;
  if (bytes[end] != '\0') return fail(ErrorCode::corrupt, "a body is longer than its content-length");
  frame_.body = bytes.substr(0, end);
  bytes.remove_prefix(end + 1);
  return std::exchange(*this, {}).frame_;
}

}  // namespace asterism::queues::stomp
