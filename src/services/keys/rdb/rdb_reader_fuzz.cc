#include "services/keys/rdb/rdb_reader.h"

#include "engine/base/assert.h"
#include "services/keys/rdb/rdb_cbor.h"

/// Any bytes give the same steps however they are cut, and steps come only between begin() and end().
using namespace asterism;

namespace {

class CheckingSink final : public rdb::Sink {
 public:
  Status begin(const rdb::Key& key) override {
    ASSERT(!std::exchange(is_in_key_, true));
    return note(key.name);
  }
  Status add(rdb::Step step) override {
    ASSERT(is_in_key_ && !step.arguments.empty());
    return note(step.arguments.back());
  }
  Status end() override {
    ASSERT(std::exchange(is_in_key_, false));
    return {};
  }
  Status skip_key(const rdb::Key&, const std::string& reason) override { return skip_other(reason); }
  Status add_library(BytesView code) override { return skip_other(std::string(code)); }
  Status skip_other(const std::string& what) override {
    ASSERT(!is_in_key_);
    return note(what);
  }

  Bytes transcript;

 private:
  Status note(BytesView text) {
    ByteWriter(transcript).sized(text);
    return {};
  }

  bool is_in_key_ = false;
};

Bytes transcript_of(BytesView file, size_t piece_bytes) {
  CheckingSink sink;
  const auto next = [&] {
    const BytesView piece = file.substr(0, piece_bytes);
    file.remove_prefix(piece.size());
    return Bytes(piece);
  };
  const Status done = rdb::read(next, sink);
  return sink.transcript + (done ? "" : done.error().message);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  const Bytes file = "REDIS0012" + bytes;
  ASSERT(transcript_of(file, file.size()) == transcript_of(file, size % 7 + 1));

  // Listpacks and ziplists begin with their size, which random bytes seldom hit.
  Bytes packed;
  ByteWriter(packed).u32_le(static_cast<uint32_t>(size + 4));
  packed += bytes;
  (void)rdb::unpack_listpack(packed);
  (void)rdb::unpack_ziplist(packed);
  (void)rdb::unpack_intset(bytes);
  (void)rdb::unpack_zipmap(bytes);
  (void)rdb::json_of_cbor(bytes, 1 << 20);
  return 0;
}
