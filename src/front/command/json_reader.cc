#include "front/command/json_reader.h"

#include <algorithm>
#include <utility>

#include "engine/base/ascii.h"

namespace asterism {
namespace {

constexpr const char* too_long = "a record of over 16 MiB";
constexpr std::string_view blanks = " \t\r\n";
constexpr std::string_view between_elements = " \t\r\n,[]";

/// The size of the value at the begin, which no blank precedes; npos where it does not end here.
size_t value_size(BytesView text) {
  size_t depth = 0;
  bool quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted) {
      if (c == '\\') ++i;
      if (c == '"') quoted = false;
    } else if (c == '"') {
      quoted = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      if (depth <= 1) return i + 1;
      --depth;
    } else if (depth == 0 && between_elements.contains(c)) {
      return i;
    }
  }
  return BytesView::npos;
}

}  // namespace

void JsonReader::count(BytesView text) { next_line_ += static_cast<uint64_t>(std::ranges::count(text, '\n')); }

JsonReader::Found JsonReader::take(BytesView data, bool last) {
  const size_t begin = std::min(data.find_first_not_of(lines_ ? blanks : between_elements), data.size());
  consumed_ = begin;
  count(data.substr(0, begin));
  record_line_ = next_line_;
  for (const char c : data.substr(0, begin)) open_ = c == '[' || (open_ && c != ']');
  const BytesView rest = data.substr(begin);
  if (rest.empty())
    return last && std::exchange(open_, false) ? bad({}, "the array does not end: is the file whole?") : Found::nothing;
  return lines_ ? take_line(rest, last) : take_element(rest, last);
}

JsonReader::Found JsonReader::take_line(BytesView rest, bool last) {
  const size_t newline = rest.find('\n');
  if (newline == BytesView::npos && !last && rest.size() <= record_bytes_max) return Found::nothing;
  const size_t size = newline == BytesView::npos ? rest.size() : newline + 1;
  text_ = rest.substr(0, newline);
  consumed_ += size;
  next_line_ += newline == BytesView::npos ? 0 : 1;
  return text_.size() > record_bytes_max ? bad(text_, too_long) : Found::record;
}

JsonReader::Found JsonReader::take_element(BytesView rest, bool last) {
  const size_t size = value_size(rest);
  if (size == BytesView::npos && !last && rest.size() <= record_bytes_max) return Found::nothing;
  text_ = rest.substr(0, size);
  consumed_ += text_.size();
  count(text_);
  if (text_.size() > record_bytes_max) return bad(text_, too_long);
  if (size != BytesView::npos) return Found::record;
  open_ = false;
  return bad(text_, "the input ends within this record");
}

JsonReader::Found JsonReader::bad(BytesView text, std::string reason) {
  text_ = text;
  reason_ = std::move(reason);
  return Found::bad;
}

bool is_json_lines_name(std::string_view file) {
  const std::string name = folded(file);
  return name.ends_with(".jsonl") || name.ends_with(".ndjson");
}

bool is_json_lines(BytesView begin) {
  begin.remove_prefix(std::min(begin.find_first_not_of(blanks), begin.size()));
  if (!begin.starts_with('{')) return !begin.starts_with('[');
  const size_t size = value_size(begin), newline = begin.find('\n');
  const bool one_line = newline == BytesView::npos ? size != BytesView::npos : size <= newline;
  // Behind an object's line begins another; within an object there are names.
  const size_t next = begin.find_first_not_of(one_line ? " \t" : blanks, one_line ? size : newline);
  if (next == BytesView::npos) return true;
  return one_line ? !BytesView("\r{,").contains(begin[next]) || begin.substr(next).starts_with("\r\n")
                  : begin[next] == '{';
}

}  // namespace asterism
