#include "services/content/rpc/multipart.h"

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "front/http/http_message.h"

namespace asterism::content::rpc {

namespace {

constexpr std::string_view line_end = "\r\n", headers_end = "\r\n\r\n";
constexpr size_t boundary_bytes_max = 200;  // RFC 2046 allows 70

std::string media_type_of(std::string_view value) { return folded(trim(take_until(value, ";"))); }

/// Takes a token or a quoted string, and the semicolon behind it.
std::string take_parameter_value(std::string_view& text) {
  text = trim(text);
  if (!text.starts_with('"')) return std::string(trim(take_until(text, ";")));
  std::string value;
  size_t at = 1;
  for (; at < text.size() && text[at] != '"'; ++at) {
    const bool is_escape = text[at] == '\\' && at + 1 < text.size() && (text[at + 1] == '"' || text[at + 1] == '\\');
    if (is_escape) ++at;
    value += text[at];
  }
  text.remove_prefix(at);
  take_until(text, ";");
  return value;
}

/// Of a header such as `form-data; name="file"`; empty if there is none.
std::string parameter_of(std::string_view header, std::string_view wanted) {
  take_until(header, ";");
  while (!header.empty()) {
    const std::string name = folded(trim(take_until(header, "=")));
    std::string value = take_parameter_value(header);
    if (name == wanted) return value;
  }
  return "";
}

/// From a field's name such as "file?mode=0644&mtime=1700000000&mtime-nsecs=5".
Result<FileAttributes> attributes_in(std::string_view field) {
  FileAttributes attributes;
  int64_t nanoseconds = 0;
  take_until(field, "?");
  while (!field.empty()) {
    std::string_view value = take_until(field, "&");
    const std::string_view name = take_until(value, "=");
    if (name != "mode" && name != "mtime" && name != "mtime-nsecs") continue;
    const auto number = parse_as<int64_t>(value, name == "mode" ? 8 : 10);
    if (!number) return fail(ErrorCode::invalid_argument, "the {} of a part is no number: {:?}", name, value);
    if (name == "mode") attributes.mode = unix_mode_of(static_cast<uint32_t>(*number));
    if (name == "mtime") attributes.mtime = Mtime{.seconds = *number};
    if (name == "mtime-nsecs") nanoseconds = *number;
  }
  if (nanoseconds < 0 || nanoseconds > 999'999'999)
    return fail(ErrorCode::invalid_argument, "mtime nanoseconds must be in range [0, 999999999]");
  if (attributes.mtime) attributes.mtime->nanoseconds = static_cast<uint32_t>(nanoseconds);
  return attributes;
}

Result<Part> part_of(std::string_view headers) {
  Part part;
  while (!headers.empty()) {
    std::string_view value = take_until(headers, line_end);
    if (!value.contains(':')) return fail(ErrorCode::invalid_argument, "a header of a part has no colon");
    const std::string name = folded(take_until(value, ":"));
    if (name == "content-type") {
      const std::string type = media_type_of(value);
      if (type == "application/x-directory" || type == "multipart/form-data") part.kind = Part::Kind::directory;
      if (type == "application/symlink") part.kind = Part::Kind::symlink;
    } else if (name == "content-disposition") {
      const std::string file_name = parameter_of(value, "filename");
      part.path = percent_decode(file_name, true).value_or(file_name);  // curl does not encode names
      TRY(part.attributes, attributes_in(parameter_of(value, "name")));
    } else if (name == "content-transfer-encoding") {
      const std::string coding = media_type_of(value);
      if (coding != "binary" && coding != "8bit" && coding != "7bit")
        return fail(ErrorCode::invalid_argument, "the Content-Transfer-Encoding {:?} is not supported", coding);
    }
  }
  return part;
}

/// Linear also in hostile input, which string_view::find is not.
size_t find_bytes(BytesView text, BytesView wanted) {
  const void* found = memmem(text.data(), text.size(), wanted.data(), wanted.size());
  return found == nullptr ? BytesView::npos : static_cast<size_t>(static_cast<const char*>(found) - text.data());
}

}  // namespace

uint32_t unix_mode_of(uint32_t go_mode) { return (go_mode & 0777) | (go_mode >> 12 & 06000) | (go_mode >> 11 & 01000); }

uint32_t go_mode_of(uint32_t unix_mode) {
  return (unix_mode & 0777) | (unix_mode & 06000) << 12 | (unix_mode & 01000) << 11;
}

std::optional<std::string> boundary_of(std::string_view content_type) {
  if (media_type_of(content_type) != "multipart/form-data") return std::nullopt;
  std::string boundary = parameter_of(content_type, "boundary");
  if (boundary.empty() || boundary.size() > boundary_bytes_max || boundary.contains('\r')) return std::nullopt;
  return boundary;
}

MultipartDecoder::MultipartDecoder(std::string_view boundary) : delimiter_("\r\n--") { delimiter_ += boundary; }

void MultipartDecoder::feed(Bytes piece) {
  input_.erase(0, std::exchange(taken_, 0));
  if (input_.empty()) {
    input_ = std::move(piece);
  } else {
    input_ += piece;
  }
}

Result<MultipartDecoder::Event> MultipartDecoder::next() {
  while (state_ != State::ended) {
    std::optional<Event> event;
    if (state_ == State::body_start) {
      event = start_body();
    } else if (state_ == State::body) {
      event = read_body();
    } else if (state_ == State::headers) {
      TRY(event, read_headers());
    } else {
      if (rest().size() < 2) return Event::needs_input;
      state_ = rest().starts_with("--") ? State::ended : State::headers;
    }
    if (event) return *event;
  }
  taken_ = input_.size();  // the epilogue means nothing
  return Event::end;
}

/// Before an empty body, the delimiter need not have a line end of its own.
std::optional<MultipartDecoder::Event> MultipartDecoder::start_body() {
  const BytesView bare = BytesView(delimiter_).substr(line_end.size());
  if (rest().starts_with(bare)) return end_body(bare.size());
  if (bare.starts_with(rest())) return Event::needs_input;
  state_ = State::body;
  return std::nullopt;
}

std::optional<MultipartDecoder::Event> MultipartDecoder::read_body() {
  const BytesView input = rest();
  size_t size = find_bytes(input, delimiter_);
  if (size == 0) return end_body(delimiter_.size());
  if (size == BytesView::npos) {
    // The input may end within a delimiter, which has CR as its first byte only.
    const BytesView tail = input.substr(input.size() - std::min(input.size(), delimiter_.size()));
    const BytesView begun = tail.substr(std::min(tail.rfind('\r'), tail.size()));
    size = input.size() - (delimiter_.starts_with(begun) ? begun.size() : 0);
  }
  if (size == 0) return Event::needs_input;
  bytes_ = input.substr(0, size);
  taken_ += size;
  return is_preamble_ ? std::nullopt : std::optional(Event::bytes);
}

std::optional<MultipartDecoder::Event> MultipartDecoder::end_body(size_t delimiter_bytes) {
  taken_ += delimiter_bytes;
  state_ = State::after_delimiter;
  return std::exchange(is_preamble_, false) ? std::nullopt : std::optional(Event::part_end);
}

/// The input begins with the rest of the delimiter's line.
Result<std::optional<MultipartDecoder::Event>> MultipartDecoder::read_headers() {
  const BytesView input = rest().substr(0, headers_bytes_max);
  const size_t end = input.find(headers_end, searched_);
  if (end == BytesView::npos) {
    if (input.size() == headers_bytes_max)
      return fail(ErrorCode::too_large, "the headers of a part have more than {} bytes", headers_bytes_max);
    searched_ = input.size() - std::min(input.size(), headers_end.size());
    return Event::needs_input;
  }
  std::string_view headers = input.substr(0, end);
  if (!trim(take_until(headers, line_end)).empty())
    return fail(ErrorCode::invalid_argument, "the multipart boundary occurs within a part");
  TRY(part_, part_of(headers));
  taken_ += end + headers_end.size();
  searched_ = 0;
  state_ = State::body_start;
  return Event::part;
}

}  // namespace asterism::content::rpc
