#include "services/keys/rdb/rdb_reader.h"

#include "services/keys/rdb/rdb_stream.h"
#include "services/keys/resp/number.h"

namespace asterism::rdb {

namespace {

constexpr int64_t first_version_with_checksum = 5;

/// The id holds nine letters of six bits above a version of ten bits.
std::string module_name(uint64_t id) {
  constexpr std::string_view letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += letters[id >> shift & 63];
  return name;
}

class FileReader {
 public:
  FileReader(Input in, Sink& sink) : in_(std::move(in)), sink_(sink) {}

  Status read_all() {
    TRY(const int64_t version, read_version());
    while (true) {
      TRY(const uint64_t type, in_.little_endian(1));
      if (type == record::end) break;
      TRY_STATUS(type >= record::slot_info ? read_opcode(type) : read_key(type));
    }
    if (version < first_version_with_checksum) return {};
    const uint64_t computed = in_.checksum();
    TRY(const uint64_t stored, in_.little_endian(8));
    // With "rdbchecksum no", Redis stores 0.
    if (stored != 0 && stored != computed) return damaged("its checksum is wrong");
    return {};
  }

  Status read_typed_value() {
    TRY(const uint64_t type, in_.little_endian(1));
    return read_value(type);
  }

 private:
  using Unpack = Result<Elements> (*)(BytesView);

  Result<int64_t> read_version() {
    constexpr BytesView magic = "REDIS";
    TRY(const Bytes head, in_.raw(magic.size() + 4));
    if (head.starts_with("VALKEY"))
      return fail(ErrorCode::unsupported, "this is the RDB format of Valkey 9 or later; those up to Valkey 8 are read");
    const size_t digits = std::min(head.find_first_not_of('0', magic.size()), head.size());
    const int64_t version = keys::resp::parse_integer(head.substr(digits)).value_or(0);
    if (!head.starts_with(magic) || version < 1)
      return fail(ErrorCode::corrupt, "this is no RDB file, which begins with REDIS and a version");
    if (version > version_max)
      return fail(ErrorCode::unsupported, "this is RDB version {}; those up to {} (Redis 7.4) are read", version,
                  version_max);
    return version;
  }

  Status read_opcode(uint64_t opcode) {
    switch (opcode) {
      case record::select: {
        TRY(key_.database, in_.length());
        return {};
      }
      case record::expiry_ms:
      case record::expiry_s: {
        TRY(const Bytes time, in_.raw(opcode == record::expiry_ms ? 8 : 4));
        key_.expires_ms = signed_little_endian(time) * (opcode == record::expiry_ms ? 1 : 1000);
        return {};
      }
      case record::function: {
        TRY(const Bytes code, in_.string());
        return sink_.add_library(code);
      }
      case record::module_data: {
        TRY(const std::string name, skip_module_value());
        return sink_.skip_other("data of the module " + name);
      }
      case record::auxiliary:
        return skip_strings(2);
      case record::frequency:
        TRY_STATUS(in_.raw(1));
        return {};
      case record::idle_time:
        return in_.skip_lengths(1);
      case record::sizes:
        return in_.skip_lengths(2);
      case record::slot_info:
        return in_.skip_lengths(3);
      default:
        return unknown_record(opcode);
    }
  }

  static Status unknown_record(uint64_t type) {
    return fail(ErrorCode::unsupported,
                "the RDB data has a record of type {}: it is damaged, or from a release candidate or a fork of Redis",
                type);
  }

  Status read_key(uint64_t type) {
    TRY(key_.name, in_.string());
    if (type == record::module) {
      TRY(const std::string name, skip_module_value());
      TRY_STATUS(sink_.skip_key(key_, "its type " + name + " belongs to a module"));
    } else if (type == record::expiring_hash || type == record::expiring_hash_listpack) {
      TRY_STATUS(skip_expiring_hash(type));
      TRY_STATUS(sink_.skip_key(key_, "its fields have expiries of their own (HEXPIRE)"));
    } else {
      TRY_STATUS(sink_.begin(key_));
      TRY_STATUS(read_value(type));
      TRY_STATUS(sink_.end());
    }
    key_.expires_ms.reset();
    return {};
  }

  Status read_value(uint64_t type) {
    switch (type) {
      case record::string:
        return in_.string_in_pieces([this](BytesView piece) { return sink_.add({"APPEND", {Bytes(piece)}}); });
      case record::list:
        return repeat([this] { return read_member("RPUSH"); });
      case record::list_ziplist:
        return read_packed("RPUSH", unpack_ziplist);
      case record::list_of_ziplists:
        return repeat([this] { return read_packed("RPUSH", unpack_ziplist); });
      case record::list_of_listpacks:
        return repeat([this] { return read_list_node(); });
      case record::set:
        return repeat([this] { return read_member("SADD"); });
      case record::set_intset:
        return read_packed("SADD", unpack_intset);
      case record::set_listpack:
        return read_packed("SADD", unpack_listpack);
      case record::zset:
      case record::zset_text_scores:
        return repeat([&] { return read_scored_member(type); });
      case record::zset_ziplist:
        return read_packed_pairs("ZADD", unpack_ziplist);
      case record::zset_listpack:
        return read_packed_pairs("ZADD", unpack_listpack);
      case record::hash:
        return repeat([this] { return read_field(); });
      case record::hash_zipmap:
        return read_packed_pairs("HSET", unpack_zipmap);
      case record::hash_ziplist:
        return read_packed_pairs("HSET", unpack_ziplist);
      case record::hash_listpack:
        return read_packed_pairs("HSET", unpack_listpack);
      case record::stream_1:
        return read_stream(in_, 1, sink_);
      case record::stream_2:
        return read_stream(in_, 2, sink_);
      case record::stream_3:
        return read_stream(in_, 3, sink_);
      default:
        return unknown_record(type);
    }
  }

  /// Reads a count, and then so many items.
  Status repeat(const std::function<Status()>& read_item) {
    TRY(const uint64_t count, in_.length());
    for (uint64_t i = 0; i < count; ++i) TRY_STATUS(read_item());
    return {};
  }

  Status read_member(std::string_view command) {
    TRY(Bytes member, in_.string());
    return sink_.add({command, {std::move(member)}});
  }

  Status read_field() {
    TRY(Bytes field, in_.string());
    TRY(Bytes value, in_.string());
    return sink_.add({"HSET", {std::move(field), std::move(value)}});
  }

  Result<Bytes> read_score(uint64_t type) {
    if (type == record::zset) {
      TRY(const uint64_t bits, in_.little_endian(8));
      return fmt::to_string(std::bit_cast<double>(bits));
    }
    TRY(const uint64_t size, in_.little_endian(1));
    if (size == 253) return damaged("a score is not a number");
    if (size > 253) return size == 254 ? "inf" : "-inf";
    return in_.raw(size);
  }

  Status read_scored_member(uint64_t type) {
    TRY(Bytes member, in_.string());
    TRY(Bytes score, read_score(type));
    return sink_.add({"ZADD", {std::move(score), std::move(member)}});
  }

  Status read_list_node() {
    constexpr uint64_t plain = 1, packed = 2;
    TRY(const uint64_t container, in_.length());
    if (container == plain) return read_member("RPUSH");
    if (container == packed) return read_packed("RPUSH", unpack_listpack);
    return damaged("a list has a node of an unknown kind");
  }

  Status read_packed(std::string_view command, Unpack unpack) {
    TRY(const Bytes packed, in_.string());
    TRY(Elements members, unpack(packed));
    for (Bytes& member : members) TRY_STATUS(sink_.add({command, {std::move(member)}}));
    return {};
  }

  Status read_packed_pairs(std::string_view command, Unpack unpack) {
    TRY(const Bytes packed, in_.string());
    TRY(Elements elements, unpack(packed));
    if (elements.size() % 2 != 0) return damaged("a packed value has half a pair");
    for (size_t i = 0; i < elements.size(); i += 2) {
      // The file has the member first, and ZADD the score.
      if (command == "ZADD") std::swap(elements[i], elements[i + 1]);
      TRY_STATUS(sink_.add({command, {std::move(elements[i]), std::move(elements[i + 1])}}));
    }
    return {};
  }

  Status skip_strings(size_t count) {
    for (size_t i = 0; i < count; ++i) TRY_STATUS(in_.string_in_pieces([](BytesView) { return Status(); }));
    return {};
  }

  Status skip_expiring_hash(uint64_t type) {
    TRY_STATUS(in_.raw(8));  // the earliest expiry
    if (type == record::expiring_hash_listpack) return skip_strings(1);
    return repeat([this]() -> Status {
      TRY_STATUS(in_.length());  // the field's expiry
      return skip_strings(2);
    });
  }

  /// Gives the module's name.
  Result<std::string> skip_module_value() {
    constexpr uint64_t end = 0, signed_integer = 1, unsigned_integer = 2, real_32 = 3, real_64 = 4, string = 5;
    TRY(const uint64_t id, in_.length());
    while (true) {
      TRY(const uint64_t kind, in_.length());
      if (kind == end) return module_name(id);
      if (kind > string) return damaged("a module's value has a part of an unknown kind");
      if (kind == signed_integer || kind == unsigned_integer) TRY_STATUS(in_.length());
      if (kind == real_32 || kind == real_64) TRY_STATUS(in_.raw(kind == real_32 ? 4 : 8));
      if (kind == string) TRY_STATUS(skip_strings(1));
    }
  }

  Input in_;
  Sink& sink_;
  Key key_;  // the next one, as far as the records before it have described it
};

/// Passes the steps of one value on.
class StepSink final : public DiscardingSink {
 public:
  explicit StepSink(const std::function<Status(Step)>& take) : take_(take) {}
  Status add(Step step) override { return take_(std::move(step)); }

 private:
  const std::function<Status(Step)>& take_;
};

}  // namespace

Status read(Source source, Sink& sink) { return FileReader(Input(std::move(source)), sink).read_all(); }

Status read_value(BytesView bytes, uint64_t string_bytes_max, const std::function<Status(Step)>& take) {
  StepSink sink(take);
  return FileReader(Input([&] { return Bytes(std::exchange(bytes, {})); }, string_bytes_max), sink).read_typed_value();
}

}  // namespace asterism::rdb
