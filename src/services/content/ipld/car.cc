#include "services/content/ipld/car.h"

#include "services/content/ipld/dag_cbor.h"

namespace asterism::content {

namespace {

constexpr size_t cid_bytes_max = 1 + 3 * varint_bytes_max + Multihash::digest_bytes_max;
constexpr size_t v2_header_bytes = 40, v2_characteristics_bytes = 16;

std::unexpected<Error> malformed_car(std::string_view why) { return fail(ErrorCode::corrupt, "invalid CAR: {}", why); }

std::unexpected<Error> car_block_too_large() {
  return fail(ErrorCode::too_large, "invalid CAR: a block or the header has more than {} bytes", block_bytes_max);
}

}  // namespace

Bytes car_header(const std::vector<Cid>& roots) {
  Node::List links;
  for (const Cid& root : roots) links.push_back(Node::link(root));
  const Node header = Node::map({{"roots", Node::list(std::move(links))}, {"version", Node::integer(1)}});
  Bytes out;
  ByteWriter(out).sized(encode_dag_cbor(header));
  return out;
}

void append_car_block(Bytes& out, const Cid& cid, BytesView block) {
  const Bytes cid_bytes = cid.bytes();
  ByteWriter writer(out);
  writer.varint(cid_bytes.size() + block.size());
  writer.raw(cid_bytes);
  writer.raw(block);
}

Result<std::optional<Block>> CarDecoder::take(BytesView& input) {
  while (!input.empty()) {
    const BytesView taken = input.substr(0, missing_);
    input.remove_prefix(taken.size());
    position_ += taken.size();
    missing_ -= taken.size();
    if (part_ != Part::v2_padding && part_ != Part::v2_index) held_.append(taken);
    if (missing_ > 0) break;

    if (part_ == Part::length) {
      TRY_STATUS(read_length());
    } else if (part_ == Part::v2_header) {
      TRY_STATUS(read_v2_header());
    } else if (part_ == Part::v2_padding) {
      begin(Part::length, 1);
    } else if (!has_header_) {
      TRY_STATUS(read_header());
    } else {
      return read_block();
    }
  }
  return std::nullopt;
}

Status CarDecoder::finish() const {
  const bool is_between_blocks = part_ == Part::length && held_.empty();
  const bool is_whole = v2_data_end_ ? part_ == Part::v2_index : is_between_blocks;
  if (!has_header_ || !is_whole) return malformed_car("unexpected EOF");
  return {};
}

void CarDecoder::begin(Part part, uint64_t size) {
  const bool data_has_ended = part == Part::length && position_ == v2_data_end_;
  part_ = data_has_ended ? Part::v2_index : part;
  missing_ = data_has_ended ? UINT64_MAX : size;
  held_.clear();
}

Status CarDecoder::read_length() {
  const bool continues = (held_.back() & 0x80) != 0;
  if (continues && held_.size() < varint_bytes_max) {
    missing_ = 1;
    return {};
  }
  const uint64_t size = ByteReader(held_).varint();
  if (size == 0) return malformed_car("a section has no valid length");
  if (size > block_bytes_max + cid_bytes_max) return car_block_too_large();
  if (v2_data_end_ && position_ + size > *v2_data_end_) return malformed_car("a section reaches beyond the data");
  begin(Part::section, size);
  held_.reserve(size);
  return {};
}

Status CarDecoder::read_header() {
  const Result<Node> header = decode_dag_cbor(held_);
  const std::optional<uint64_t> version = header ? (*header)["version"].as_unsigned() : std::nullopt;
  if (!version) return malformed_car("it does not begin with a header");
  if (*version == 2 && !v2_data_end_) {
    begin(Part::v2_header, v2_header_bytes);
    return {};
  }
  if (*version != 1) return fail(ErrorCode::unsupported, "invalid CAR version: {}", *version);
  const Node& roots = (*header)["roots"];
  // Go writes null for a list without elements.
  if (roots.as_list() == nullptr && !roots.is_null()) return malformed_car("the roots are no list");
  for (size_t i = 0; !roots.is_null() && i < roots.as_list()->size(); ++i) {
    const Cid* root = (*roots.as_list())[i].as_link();
    if (root == nullptr) return malformed_car("a root is no link");
    roots_.push_back(*root);
  }
  has_header_ = true;
  begin(Part::length, 1);
  return {};
}

Status CarDecoder::read_v2_header() {
  ByteReader in(held_);
  in.raw(v2_characteristics_bytes);
  const uint64_t data_offset = in.u64_le();
  const uint64_t data_size = in.u64_le();
  if (data_offset < position_ || data_offset > INT64_MAX || data_size > INT64_MAX)
    return malformed_car("the header of version 2 has a wrong offset or size");
  v2_data_end_ = data_offset + data_size;
  begin(Part::v2_padding, data_offset - position_);
  return {};
}

Result<Block> CarDecoder::read_block() {
  ByteReader in(held_);
  Cid cid = Cid::read(in);
  if (in.failed()) return malformed_car("a block has no valid CID");
  if (in.remaining() > block_bytes_max) return car_block_too_large();
  held_.erase(0, held_.size() - in.remaining());
  Block block{.cid = std::move(cid), .bytes = std::move(held_)};
  begin(Part::length, 1);
  return block;
}

}  // namespace asterism::content
