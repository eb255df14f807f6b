#include "services/swarms/wire/bencode.h"

#include <charconv>

namespace asterism::swarms {

namespace {

class Bdecoder {
 public:
  Bdecoder(BytesView in, size_t values_max) : in_(in), values_left_(values_max) {}

  Status value(Bencoded& out, size_t depth) {
    if (depth > Bencoded::depth_max || values_left_-- == 0)
      return fail(ErrorCode::too_large, "the bencoded data has too many values, or is nested too deeply");
    const BytesView begin = in_;
    if (skip('i')) {
      out.kind = Bencoded::Kind::number;
      if (!integer(out.number) || !skip('e')) return malformed();
    } else if (const bool keyed = skip('d'); keyed || skip('l')) {
      out.kind = keyed ? Bencoded::Kind::dictionary : Bencoded::Kind::list;
      while (!skip('e')) {
        Bencoded& item = out.items.emplace_back();
        if (keyed && !text(item.key)) return malformed();
        TRY_STATUS(value(item, depth + 1));
      }
    } else {
      out.kind = Bencoded::Kind::text;
      if (!text(out.text)) return malformed();
    }
    out.raw = begin.substr(0, begin.size() - in_.size());
    return {};
  }

 private:
  static Status malformed() { return fail(ErrorCode::corrupt, "the data is not bencoded"); }
  bool skip(char expected) {
    if (!in_.starts_with(expected)) return false;
    in_.remove_prefix(1);
    return true;
  }
  bool integer(int64_t& out) {
    const auto [end, error] = std::from_chars(in_.data(), in_.data() + in_.size(), out);
    in_.remove_prefix(end - in_.data());
    return error == std::errc();
  }
  bool text(BytesView& out) {
    int64_t size = 0;
    if (!integer(size) || !skip(':') || static_cast<uint64_t>(size) > in_.size()) return false;
    out = in_.substr(0, size);
    in_.remove_prefix(size);
    return true;
  }

  BytesView in_;
  size_t values_left_;
};

}  // namespace

const Bencoded& Bencoded::operator[](BytesView name) const {
  static const Bencoded missing;
  if (kind == Kind::dictionary)
    for (const Bencoded& item : items)
      if (item.key == name) return item;
  return missing;
}

std::optional<uint64_t> Bencoded::up_to(uint64_t most) const {
  if (kind != Kind::number || number < 0 || static_cast<uint64_t>(number) > most) return std::nullopt;
  return number;
}

std::vector<std::string> Bencoded::texts() const {
  if (kind == Kind::text) return {std::string(text)};
  std::vector<std::string> all;
  for (const Bencoded& item : items) all.emplace_back(item.text);
  return all;
}

Result<Bencoded> bdecode(BytesView in, size_t values_max) {
  Bencoded value;
  TRY_STATUS(Bdecoder(in, values_max).value(value, 0));
  return value;
}

Bencoder& Bencoder::texts(BytesView key, std::span<const std::string> values) {
  text(key).list();
  for (const std::string& value : values) text(value);
  return end();
}

}  // namespace asterism::swarms
