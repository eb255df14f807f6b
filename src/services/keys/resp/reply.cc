#include "services/keys/resp/reply.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "engine/base/large_bytes.h"

namespace asterism::keys::resp {

std::string format_double(double number) { return fmt::format("{:.17g}", number); }

void Reply::head(char type, int64_t number) {
  char text[24] = {type};
  char* end = std::to_chars(text + 1, std::end(text), number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_.append(text, static_cast<size_t>(end - text));
}

void Reply::line(char type, BytesView text) {
  out_.push_back(type);
  const auto is_break = [](char letter) { return letter == '\r' || letter == '\n'; };
  std::ranges::replace_copy_if(text, std::back_inserter(out_), is_break, ' ');
  out_.append("\r\n");
}

void Reply::sized(char type, BytesView prefix, BytesView bytes) {
  head(type, static_cast<int64_t>(prefix.size() + bytes.size()));
  if (out_.size() + bytes.size() > slice_bytes) [[unlikely]] {
    append_in_slices(out_.append(prefix), bytes);
    out_.append("\r\n");
    return;
  }
  // The line's end would otherwise cause a second copy of a large value.
  if (bytes.size() > out_.capacity()) out_.reserve(out_.size() + prefix.size() + bytes.size() + 2);
  if (!prefix.empty()) out_.append(prefix);
  out_.append(bytes).append("\r\n");
}

void Reply::bulk(BytesView bytes) { sized('$', {}, bytes); }

void Reply::real(double number) { is_resp3() ? line(',', format_double(number)) : bulk(format_double(number)); }

void Reply::boolean(bool value) { is_resp3() ? line('#', value ? "t" : "f") : integer(value); }

void Reply::big_number(BytesView digits) { is_resp3() ? line('(', digits) : bulk(digits); }

void Reply::verbatim(BytesView text, BytesView format) {
  is_resp3() ? sized('=', fmt::format("{:<3.3}:", format), text) : bulk(text);
}

void Reply::insert_array(size_t at, uint64_t size) { out_.insert(at, fmt::format("*{}\r\n", size)); }

void Reply::insert_bulk(size_t at, BytesView bytes) {
  out_.insert(at, fmt::format("${}\r\n{}\r\n", bytes.size(), bytes));
}

}  // namespace asterism::keys::resp
