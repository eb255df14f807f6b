#include "services/content/libp2p/yamux_frame.h"

namespace asterism::content {

constexpr uint8_t yamux_version = 0;

void YamuxHeader::append_to(Bytes& bytes) const {
  ByteWriter out(bytes);
  out.u8(yamux_version);
  out.u8(static_cast<uint8_t>(type));
  out.u16_be(flags);
  out.u32_be(stream);
  out.u32_be(length);
}

Result<std::optional<YamuxPart>> YamuxDecoder::next(BytesView& in) {
  if (in.empty()) return std::nullopt;
  const bool is_first = data_left_ == 0;
  if (is_first) {
    const BytesView more = in.substr(0, YamuxHeader::size - header_bytes_.size());
    header_bytes_ += more;
    in.remove_prefix(more.size());
    if (header_bytes_.size() < YamuxHeader::size) return std::nullopt;
    ByteReader reader(header_bytes_);
    const uint8_t version = reader.u8();
    header_ = {.type = static_cast<YamuxHeader::Type>(reader.u8()),
               .flags = reader.u16_be(),
               .stream = reader.u32_be(),
               .length = reader.u32_be()};
    header_bytes_.clear();
    if (version != yamux_version || header_.type > YamuxHeader::Type::go_away)
      return fail(ErrorCode::corrupt, "a frame of yamux has an unknown version or type");
    if (header_.type == YamuxHeader::Type::data) data_left_ = header_.length;
  }
  const BytesView data = in.substr(0, data_left_);
  in.remove_prefix(data.size());
  data_left_ -= static_cast<uint32_t>(data.size());
  return YamuxPart{.header = header_, .data = data, .is_first = is_first, .is_last = data_left_ == 0};
}

}  // namespace asterism::content
