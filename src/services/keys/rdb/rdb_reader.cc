#include "services/keys/rdb/rdb_reader.h"

#include "services/keys/rdb/rdb_cbor.h"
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

/// RedisJSON 1 had an encoding that is not read. The next one has the text first, and then the name of an index.
bool is_readable_json(uint64_t module) {
  const uint64_t encoding = module & module_encoding_mask;
  return module - encoding == json_module && encoding >= json_as_text - 1 && encoding <= json_as_cbor;
}

class FileReader {
 public:
  FileReader(Input in, Sink& sink) : in_(std::move(in)), sink_(sink) {}

  Status read_all() {
    TRY(const int64_t version, read_version());
    while (true) {
      TRY(const uint64_t type, in_.little_endian(1));
      if (type == record::end) break;
      TRY_STATUS(type >= record::key_metadata ? read_opcode(type) : read_key(type));
    }
    if (version < first_version_with_checksum) return {};
    const uint64_t computed = in_.checksum();
    TRY(const uint64_t stored, in_.little_endian(8));
    // With "rdbchecksum no", Redis stores 0.
    if (stored != 0 && stored != computed) return damaged("its checksum is wrong");
    return {};
  }

  Status read_typed_value() {
    TRY(uint64_t type, in_.little_endian(1));
    if (type == record::key_metadata) {
      TRY_STATUS(skip_key_metadata());
      TRY(type, in_.little_endian(1));
    }
    if (type != record::module) return read_value(type);
    TRY(const uint64_t module, in_.length());
    return is_readable_json(module) ? read_json(module) : unknown_record(type);
  }

 private:
  using Unpack = Result<Elements> (*)(BytesView);

  Result<int64_t> read_version() {
    constexpr size_t head_bytes = 9;
    TRY(const Bytes head, in_.raw(head_bytes));
    is_valkey_ = head.starts_with("VALKEY");
    const BytesView magic = is_valkey_ ? "VALKEY" : "REDIS";
    const size_t digits = std::min(head.find_first_not_of('0', magic.size()), head.size());
    const int64_t version = keys::resp::parse_integer(head.substr(digits)).value_or(0);
    if (!head.starts_with(magic) || version < 1)
      return fail(ErrorCode::corrupt, "this is no RDB file, which begins with REDIS or VALKEY and a version");
    if (version > (is_valkey_ ? valkey_version : version_max))
      return fail(ErrorCode::unsupported,
                  "this is RDB version {}; those up to {} (Redis 8.8) and {} (Valkey 9) are read", version, version_max,
                  valkey_version);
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
        TRY(const uint64_t module, in_.length());
        TRY_STATUS(skip_module_parts());
        return sink_.skip_other("data of the module " + module_name(module));
      }
      case record::key_metadata:
        return is_valkey_ ? skip_slot_import() : skip_key_metadata();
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
    TRY(const uint64_t module, type == record::module ? in_.length() : 0);
    if (type == record::module && !is_readable_json(module)) {
      TRY_STATUS(skip_module_parts());
      TRY_STATUS(sink_.skip_key(key_, "its type " + module_name(module) + " belongs to a module"));
    } else if (type == record::array) {
      TRY_STATUS(skip_array());
      TRY_STATUS(sink_.skip_key(key_, "it is an array (ARSET)"));
    } else {
      TRY_STATUS(sink_.begin(key_));
      TRY_STATUS(type == record::module ? read_json(module) : read_value(type));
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
      case record::expiring_hash:
        return read_expiring_hash();
      case record::expiring_hash_listpack:
        return read_expiring_listpack();
      case record::valkey_expiring_hash:
        return repeat([this] { return read_valkey_field(); });
      case record::stream_1:
        return read_stream(in_, 1, sink_);
      case record::stream_2:
        return read_stream(in_, 2, sink_);
      case record::stream_3:
        return read_stream(in_, 3, sink_);
      case record::stream_4:
        return read_stream(in_, 4, sink_);
      case record::stream_5:
        return read_stream(in_, 5, sink_);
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

  /// An expiry of 0 is none.
  Status add_field(Bytes field, Bytes value, uint64_t expiry_ms) {
    if (expiry_ms == 0) return sink_.add({"HSET", {std::move(field), std::move(value)}});
    // Valkey takes later times than Redis.
    const Bytes time = std::to_string(std::min<uint64_t>(expiry_ms, field_expiry_ms_max));
    return sink_.add({"HSETEX", {"PXAT", time, "FIELDS", "1", std::move(field), std::move(value)}});
  }

  Status read_field(uint64_t expiry_ms = 0) {
    TRY(Bytes field, in_.string());
    TRY(Bytes value, in_.string());
    return add_field(std::move(field), std::move(value), expiry_ms);
  }

  Status read_expiring_hash() {
    TRY(const uint64_t earliest_ms, in_.little_endian(8));
    return repeat([&]() -> Status {
      // 0: the field does not expire. 1: it expires at the earliest time.
      TRY(const uint64_t offset_ms, in_.length());
      return read_field(offset_ms == 0 ? 0 : earliest_ms + offset_ms - 1);
    });
  }

  Status read_expiring_listpack() {
    TRY_STATUS(in_.raw(8));  // the earliest expiry
    TRY(const Bytes packed, in_.string());
    TRY(Elements elements, unpack_listpack(packed));
    if (elements.size() % 3 != 0) return damaged("a field of a hash lacks its value or its expiry");
    for (size_t i = 0; i < elements.size(); i += 3) {
      const int64_t expiry_ms = keys::resp::parse_integer(elements[i + 2]).value_or(-1);
      if (expiry_ms < 0) return damaged("the expiry of a field is no time");
      TRY_STATUS(add_field(std::move(elements[i]), std::move(elements[i + 1]), static_cast<uint64_t>(expiry_ms)));
    }
    return {};
  }

  Status read_valkey_field() {
    constexpr uint64_t no_expiry = UINT64_MAX;
    TRY(Bytes field, in_.string());
    TRY(Bytes value, in_.string());
    TRY(const uint64_t expiry_ms, in_.little_endian(8));
    return add_field(std::move(field), std::move(value), expiry_ms == no_expiry ? 0 : expiry_ms);
  }

  Status read_json(uint64_t module) {
    TRY(const uint64_t kind, in_.length());
    if (kind != module_part::string) return damaged("a JSON value does not begin with its document");
    TRY(Bytes document, in_.string());
    if ((module & module_encoding_mask) == json_as_cbor) {
      TRY(document, json_of_cbor(document, in_.string_bytes_max()));
    }
    TRY_STATUS(skip_module_parts());
    return sink_.add({"JSON.SET", {"$", std::move(document)}});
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

  /// Up to the end of a module's value.
  Status skip_module_parts() {
    using namespace module_part;
    while (true) {
      TRY(const uint64_t kind, in_.length());
      if (kind == end) return {};
      if (kind > string) return damaged("a module's value has a part of an unknown kind");
      if (kind == signed_integer || kind == unsigned_integer) TRY_STATUS(in_.length());
      if (kind == real_32 || kind == real_64) TRY_STATUS(in_.raw(kind == real_32 ? 4 : 8));
      if (kind == string) TRY_STATUS(skip_strings(1));
    }
  }

  /// What modules have attached to the next key.
  Status skip_key_metadata() {
    return repeat([this]() -> Status {
      TRY_STATUS(in_.raw(4));  // its class
      return skip_module_parts();
    });
  }

  Status skip_slot_import() {
    TRY_STATUS(skip_strings(1));                                 // its name
    TRY_STATUS(repeat([this] { return in_.skip_lengths(2); }));  // its ranges of slots
    return sink_.skip_other("an unfinished migration of slots, whose keys may be stale here");
  }

  Status skip_array() {
    constexpr uint64_t integer = 1, real = 2;
    TRY(const uint64_t count, in_.length());
    TRY(const uint64_t has_cursor, in_.length());
    if (has_cursor != 0) TRY_STATUS(in_.length());
    for (uint64_t i = 0; i < count; ++i) {
      TRY_STATUS(in_.length());  // the element's index
      TRY(const uint64_t kind, in_.length());
      if (kind == integer || kind == real)
        TRY_STATUS(in_.raw(8));
      else
        TRY_STATUS(skip_strings(1));
    }
    return {};
  }

  Input in_;
  Sink& sink_;
  bool is_valkey_ = false;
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
