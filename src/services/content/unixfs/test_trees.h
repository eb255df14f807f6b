// For tests: files and directories in blocks in memory.
#pragma once

#include "services/content/ipld/test_blocks.h"
#include "services/content/ipld/test_machine.h"
#include "services/content/unixfs/directory_importer.h"
#include "services/content/unixfs/resolve.h"

namespace asterism::content {

struct TestTrees {
  /// Bytes whose chunks differ.
  static Bytes pattern(size_t size) {
    Bytes bytes(size, '\0');
    char* const out = bytes.data();
    for (size_t i = 0; i < size; ++i) out[i] = static_cast<char>(i * 7 + i / 251);
    return bytes;
  }

  static UnixfsEntry entry(std::string name, const Imported& root) { return {std::move(name), root.cid, root.tsize}; }

  ImportTarget target() { return {.sink = blocks, .compute = machine.compute(), .options = options}; }

  Imported file(BytesView bytes, FileAttributes attributes = {}) {
    FileImporter importer(target(), attributes);
    machine.run(importer.write(bytes)).value();
    return machine.run(importer.finish()).value();
  }

  Imported symlink(std::string to) { return machine.run(import_symlink(target(), std::move(to))).value(); }

  Imported directory(std::vector<UnixfsEntry> entries, FileAttributes attributes = {}) {
    return machine.run(import_directory(target(), std::move(entries), attributes)).value();
  }

  /// Entries "0", "1"…, each a file of its name.
  std::vector<UnixfsEntry> numbered_files(size_t count) {
    std::vector<UnixfsEntry> entries;
    for (size_t i = 0; i < count; ++i) entries.push_back(entry(std::to_string(i), file(std::to_string(i))));
    return entries;
  }

  /// A block that no importer would write.
  Cid forged(const UnixfsData& message, std::vector<PbLink> links) {
    const Bytes data = encode_unixfs_data(message);
    return blocks.add(codec::dag_pb, encode_dag_pb({.links = std::move(links), .data = data}));
  }

  /// A file of 2^levels times the byte "x", in levels + 1 blocks.
  Cid doubled_file(int levels) {
    Cid root = blocks.add(codec::raw, "x");
    for (int level = 0; level < levels; ++level)
      root = forged({.block_sizes = {uint64_t{1} << level, uint64_t{1} << level}}, {{root}, {root}});
    return root;
  }

  UnixfsNode stat(const Cid& cid) { return machine.run(stat_unixfs(blocks, cid)).value(); }
  Result<ResolvedPath> resolve(const Cid& root, const std::string& path) {
    return machine.run(resolve_path(blocks, ContentPath::parse(root.text() + "/" + path).value()));
  }

  TestMachine machine;
  TestBlocks blocks;
  ImportOptions options;
};

}  // namespace asterism::content
