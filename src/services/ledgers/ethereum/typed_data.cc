#include "services/ledgers/ethereum/typed_data.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/shown.h"

namespace asterism::ledgers {
namespace {

namespace json = boost::json;

template <class... Args>
std::unexpected<Error> bad_typed_data(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

Bytes encode_word(const uint256& value) { return Bytes(to_hash(value).view()); }
Bytes hashed(BytesView bytes) { return Bytes(keccak256(bytes).view()); }

std::string_view text_of(const json::value* value) {
  return value != nullptr && value->is_string() ? std::string_view(value->get_string()) : std::string_view();
}

Result<uint256> read_number(const json::value& value) {
  if (value.is_uint64()) return value.get_uint64();
  if (value.is_int64()) {
    const int64_t number = value.get_int64();
    return number < 0 ? -uint256{static_cast<uint64_t>(-(number + 1))} - 1 : uint256{static_cast<uint64_t>(number)};
  }
  std::string_view text = text_of(&value);
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  const auto parsed = parse_uint256(text);
  if (!parsed) return bad_typed_data("'{}' is no number", shown(json::serialize(value)));
  return negative ? -*parsed : *parsed;
}

Result<Bytes> read_bytes(const json::value& value) {
  const std::string_view text = text_of(&value);
  Bytes bytes;
  if (!text.starts_with("0x") || !from_hex(text.substr(2), bytes))
    return bad_typed_data("'{}' is no data", shown(json::serialize(value)));
  return bytes;
}

struct Structure;

/// Of a member.
struct Type {
  std::string_view text{};         // such as Person[][3]
  std::string_view name{};         // Person
  size_t dimensions = 0;           // 2
  Structure* structure = nullptr;  // null for types of Solidity
  size_t bytes = 0;                // 32 for bytes32
};
struct Field {
  std::string_view name;
  Type type;
};
struct Structure {
  std::string_view name;
  std::vector<Field> members{};
  Bytes hash{};  // once it was needed
};

/// Types are looked up by their names once, before the data: long names cost no more where there are many values.
class TypedData {
 public:
  /// The types must outlive it. Errors: invalid_argument where members are no pairs of name and type.
  Status read(const json::object& types) {
    for (const json::key_value_pair& type : types) structures_[type.key()].name = type.key();
    for (const json::key_value_pair& type : types) {
      const std::string_view name = type.key();
      if (!type.value().is_array()) return bad_typed_data("type {} has no members", shown(name));
      std::vector<Field>& members = structures_[name].members;
      std::set<std::string_view> names;
      for (const json::value& member : type.value().get_array()) {
        const json::object* object = member.if_object();
        const std::string_view its = object != nullptr ? text_of(object->if_contains("name")) : "";
        const std::string_view of = object != nullptr ? text_of(object->if_contains("type")) : "";
        if (its.empty() || of.empty()) return bad_typed_data("a member of type {} has no name or type", shown(name));
        if (!names.insert(its).second) return bad_typed_data("type {} has two members {}", shown(name), shown(its));
        members.push_back({its, parse(of)});
      }
    }
    return {};
  }

  Result<Bytes> hash(std::string_view type, const json::value* value) {
    const auto found = structures_.find(type);
    if (found == structures_.end()) return bad_typed_data("there is no type {}", shown(type));
    return hash(found->second, value, 0);
  }

 private:
  Type parse(std::string_view text) {
    Type type{.text = text, .name = text.substr(0, text.find('['))};
    type.dimensions = static_cast<size_t>(std::ranges::count(text.substr(type.name.size()), ']'));
    const auto structure = structures_.find(type.name);
    if (structure != structures_.end()) type.structure = &structure->second;
    if (type.name.starts_with("bytes"))
      std::from_chars(type.name.data() + 5, type.name.data() + type.name.size(), type.bytes);
    return type;
  }

  Result<Bytes> hash(Structure& type, const json::value* value, int depth) {
    const json::object* object = value != nullptr ? value->if_object() : nullptr;
    if (object == nullptr) return bad_typed_data("a value of type {} is missing", shown(type.name));
    if (type.hash.empty()) {
      TRY(const std::string description, describe(type));
      type.hash = hashed(description);
    }
    Bytes encoded = type.hash;
    for (const Field& member : type.members) {
      const json::value* field = object->if_contains(member.name);
      if (field == nullptr) return bad_typed_data("{} lacks {}", shown(type.name), shown(member.name));
      TRY(const Bytes part, encode(member.type, member.type.dimensions, *field, depth + 1));
      encoded += part;
    }
    return hashed(encoded);
  }

  /// The type and then, in the order of their names, all that it refers to.
  Result<std::string> describe(const Structure& type) {
    std::map<std::string_view, std::string> described{{type.name, ""}};
    std::vector<const Structure*> nearest{&type};
    for (int steps = 0; !nearest.empty(); ++steps) {
      if (steps > typed_data_depth_max)
        return bad_typed_data("type {} refers to others over more than {} steps", shown(type.name),
                              typed_data_depth_max);
      std::vector<const Structure*> next;
      for (const Structure* each : nearest) {
        const std::string& description = described[each->name] = describe_one(*each);
        described_bytes_ += description.size();
        if (described_bytes_ > described_types_bytes_max)
          return bad_typed_data("the types refer to one another too often");
        for (const Field& member : each->members) {
          const Structure* other = member.type.structure;
          if (other != nullptr && described.try_emplace(other->name).second) next.push_back(other);
        }
      }
      nearest = std::move(next);
    }
    std::string text = std::move(described.extract(type.name).mapped());
    for (const auto& [_, other] : described) text += other;
    return text;
  }
  static std::string describe_one(const Structure& type) {
    std::string members;
    for (const Field& member : type.members)
      members += fmt::format("{}{} {}", members.empty() ? "" : ",", member.type.text, member.name);
    return fmt::format("{}({})", type.name, members);
  }

  /// `dimensions`: of the type's that are left.
  Result<Bytes> encode(const Type& type, size_t dimensions, const json::value& value, int depth) {
    if (depth > typed_data_depth_max) return bad_typed_data("the data is nested too deeply");
    if (dimensions > 0) {
      if (!value.is_array()) return bad_typed_data("a value of type {} is no array", shown(type.text));
      Bytes all;
      for (const json::value& element : value.get_array()) {
        TRY(const Bytes part, encode(type, dimensions - 1, element, depth + 1));
        all += part;
      }
      return hashed(all);
    }
    if (type.structure != nullptr) return value.is_null() ? Bytes(32, '\0') : hash(*type.structure, &value, depth);
    if (type.name == "string") return hashed(text_of(&value));
    if (type.name == "bool") return encode_word(value.is_bool() && value.get_bool() ? 1 : 0);
    if (type.name.starts_with("uint") || type.name.starts_with("int")) {
      TRY(const uint256 number, read_number(value));
      return encode_word(number);
    }
    TRY(Bytes bytes, read_bytes(value));
    if (type.name == "bytes") return hashed(bytes);
    if (type.name == "address" && bytes.size() == 20) return bytes.insert(0, 12, '\0');
    if (type.bytes == 0 || type.bytes > 32 || bytes.size() > type.bytes)
      return bad_typed_data("'{}' is no {}", shown(json::serialize(value)), shown(type.name));
    bytes.resize(32);
    return bytes;
  }

  std::map<std::string_view, Structure> structures_;
  size_t described_bytes_ = 0;
};

}  // namespace

Result<Hash> typed_data_hash(const json::value& data) {
  const json::object* object = data.if_object();
  const json::value* types = object != nullptr ? object->if_contains("types") : nullptr;
  if (types == nullptr || !types->is_object())
    return bad_typed_data("typed data has types, domain, primaryType and message");
  TypedData typed;
  TRY_STATUS(typed.read(types->get_object()));
  const std::string_view primary = text_of(object->if_contains("primaryType"));
  TRY(const Bytes domain, typed.hash("EIP712Domain", object->if_contains("domain")));
  Bytes all = "\x19\x01" + domain;
  if (primary != "EIP712Domain") {
    TRY(const Bytes message, typed.hash(primary, object->if_contains("message")));
    all += message;
  }
  return keccak256(all);
}

}  // namespace asterism::ledgers
