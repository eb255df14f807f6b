#include "services/databases/simulation/tar.h"

#include "services/databases/protocol/messages.h"

namespace asterism::databases::model {

static constexpr size_t block_bytes = 512;

Bytes page_at(uint64_t position) {
  constexpr uint16_t size = 8192, header_bytes = 24, version = 4;
  Bytes page;
  ByteWriter out(page);
  out.u32_le(static_cast<uint32_t>(position >> 32));
  out.u32_le(static_cast<uint32_t>(position));
  out.u32_le(0);             // the checksum and flags
  out.u16_le(header_bytes);  // where the free space begins
  out.u16_le(size);          // and ends
  out.u16_le(size);          // the special space
  out.u16_le(size | version);
  page.resize(size);
  return page;
}

Bytes tar_entry(std::string_view path, BytesView content) {
  constexpr size_t size_offset = 124;
  Bytes entry(path);
  entry.resize(size_offset);
  entry += fmt::format("{:011o}", content.size());
  entry.resize(block_bytes);
  entry += content;
  entry.resize((entry.size() + block_bytes - 1) / block_bytes * block_bytes);
  return entry;
}

Bytes whole_tar(uint64_t start, BytesView entries) {
  const std::string label = fmt::format("START WAL LOCATION: {} (file)\n", position_text(start));
  return tar_entry("backup_label", label) + Bytes(entries) + Bytes(2 * block_bytes, '\0');
}

}  // namespace asterism::databases::model
