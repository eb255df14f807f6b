#include "services/content/unixfs/tar_stream.h"

#include "services/content/unixfs/content_path.h"

namespace asterism::content {

namespace {

constexpr size_t tar_record_bytes = 512;

/// A field of the ustar header.
struct TarField {
  size_t offset, size;

  /// A number is octal and ends with a zero byte.
  bool holds(uint64_t number) const { return number >> 3 * (size - 1) == 0; }
};
namespace tar_field {
constexpr TarField name{0, 100}, permissions{100, 8}, uid{108, 8}, gid{116, 8}, size{124, 12}, modified{136, 12},
    checksum{148, 8}, type{156, 1}, target{157, 100}, magic{257, 6}, version{263, 2};
}

struct TarMember {
  static constexpr char file = '0', symlink = '2', directory = '5', pax_records = 'x';

  char type = file;
  std::string name;
  std::string_view target{};
  uint64_t size = 0;
  uint32_t mode = 0644;
  Mtime mtime{};
};

void append_tar_padding(Bytes& out, uint64_t size) { out.append(-size % tar_record_bytes, '\0'); }

/// What does not fit is cut off or left 0; pax records have it then.
void append_ustar_header(Bytes& out, const TarMember& member) {
  Bytes header(tar_record_bytes, '\0');
  const auto set_text = [&](TarField field, std::string_view text) { text.copy(&header[field.offset], field.size); };
  const auto set_number = [&](TarField field, uint64_t number) {
    set_text(field, fmt::format("{:0{}o}", field.holds(number) ? number : 0, field.size - 1));
  };
  set_text(tar_field::name, member.name);
  set_number(tar_field::permissions, member.mode);
  set_number(tar_field::uid, 0);
  set_number(tar_field::gid, 0);
  set_number(tar_field::size, member.size);
  set_number(tar_field::modified, static_cast<uint64_t>(member.mtime.seconds));
  set_text(tar_field::type, {&member.type, 1});
  set_text(tar_field::target, member.target);
  set_text(tar_field::magic, "ustar");
  set_text(tar_field::version, "00");
  set_text(tar_field::checksum, std::string(tar_field::checksum.size, ' '));
  uint32_t sum = 0;
  for (const char byte : header) sum += static_cast<uint8_t>(byte);
  set_text(tar_field::checksum, fmt::format("{:06o}", sum) + '\0');
  out += header;
}

/// A record begins with its length, which counts its own digits.
std::string pax_record(std::string_view key, std::string_view value) {
  const std::string rest = fmt::format(" {}={}\n", key, value);
  size_t length = rest.size();
  while (length != rest.size() + std::to_string(length).size()) ++length;
  return std::to_string(length) + rest;
}

void append_tar_header(Bytes& out, const TarMember& member) {
  std::string records;
  if (member.name.size() > tar_field::name.size) records += pax_record("path", member.name);
  if (member.target.size() > tar_field::target.size) records += pax_record("linkpath", member.target);
  if (!tar_field::size.holds(member.size)) records += pax_record("size", std::to_string(member.size));
  if (member.mtime.seconds < 0)
    records += pax_record("mtime", std::to_string(member.mtime.seconds));
  else if (member.mtime.nanoseconds > 0 || !tar_field::modified.holds(static_cast<uint64_t>(member.mtime.seconds)))
    records += pax_record("mtime", fmt::format("{}.{:09}", member.mtime.seconds, member.mtime.nanoseconds));
  if (!records.empty()) {
    append_ustar_header(out, {.type = TarMember::pax_records, .name = "PaxHeader", .size = records.size()});
    out += records;
    append_tar_padding(out, records.size());
  }
  append_ustar_header(out, member);
}

}  // namespace

TarStream::TarStream(BlockSource& source, Cid root, TarOptions options)
    : source_(source), options_(std::move(options)), tree_(source, std::move(root), options_.allows_climbing) {}

Status TarStream::begin_member(TreeItem item, Bytes& piece) {
  if (item.path.empty()) TRY_STATUS(check_file_name(options_.root_name));
  const UnixfsNode& node = item.node;
  TarMember member{.name = join_path(options_.root_name, item.path),
                   .mtime = node.attributes.mtime.value_or(options_.default_mtime)};
  if (node.kind == UnixfsNode::Kind::directory) {
    member.type = TarMember::directory;
    member.mode = 0755;
  } else if (node.kind == UnixfsNode::Kind::symlink) {
    if (node.data.size() > path_bytes_max || node.data.contains('\0'))
      return fail(ErrorCode::invalid_argument, "the target of the symlink {:?} is no path", member.name);
    member.type = TarMember::symlink;
    member.target = node.data;
    member.mode = 0777;
  } else {
    member.size = node.size;
  }
  if (node.attributes.mode != 0) member.mode = node.attributes.mode;
  append_tar_header(piece, member);
  if (member.type == TarMember::file) file_.emplace(source_, std::move(item.node));
  return {};
}

Task<Result<Bytes>> TarStream::next() {
  Bytes piece;
  while (piece.size() < piece_bytes_min && !has_ended_) {
    if (file_) {
      CO_TRY(Bytes bytes, co_await file_->next());
      if (bytes.empty()) {
        append_tar_padding(piece, file_->size());
        file_.reset();
      } else if (piece.empty()) {
        piece = std::move(bytes);
      } else {
        piece += bytes;
      }
      continue;
    }
    CO_TRY(std::optional<TreeItem> item, co_await tree_.next());
    has_ended_ = !item;
    if (has_ended_)
      piece.append(2 * tar_record_bytes, '\0');
    else
      CO_TRY_STATUS(begin_member(std::move(*item), piece));
  }
  if (turns_.is_due(piece.size())) co_await long_turn();
  co_return piece;
}

}  // namespace asterism::content
