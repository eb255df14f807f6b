// What the runners of official tests share: their JSON, and the state that each begins with.
#pragma once

#include <boost/json.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/evm/trie_state.h"

namespace asterism::ledgers {

namespace json = boost::json;

inline const std::map<std::string_view, Revision> forks = {
    {"Frontier", Revision::frontier},
    {"Homestead", Revision::homestead},
    {"EIP150", Revision::tangerine_whistle},
    {"EIP158", Revision::spurious_dragon},
    {"Byzantium", Revision::byzantium},
    {"Constantinople", Revision::constantinople},
    {"ConstantinopleFix", Revision::petersburg},
    {"Istanbul", Revision::istanbul},
    {"Berlin", Revision::berlin},
    {"London", Revision::london},
    {"Paris", Revision::paris},
    {"Merge", Revision::paris},
    {"Shanghai", Revision::shanghai},
    {"Cancun", Revision::cancun},
    {"Prague", Revision::prague},
    {"Osaka", Revision::osaka},
};

/// The test asks for something that cannot be written down, such as a number above 2^256.
struct Unrepresentable {};

inline std::string_view text(const json::value& value) { return value.as_string(); }

inline uint256 number(const json::value& value) {
  const std::optional<uint256> parsed = parse_uint256(text(value) == "0x" ? "0x0" : text(value));
  if (!parsed) throw Unrepresentable{};
  return *parsed;
}
inline uint64_t small_number(const json::value& value) {
  const uint256 parsed = number(value);
  if (!parsed.fits_64_bits()) throw Unrepresentable{};
  return parsed.limbs[0];
}
inline uint256 number_or(const json::object& object, std::string_view name, const uint256& otherwise) {
  const json::value* value = object.if_contains(name);
  return value != nullptr ? number(*value) : otherwise;
}

inline Bytes bytes(const json::value& value) {
  std::string_view digits = text(value);
  if (digits.starts_with("0x")) digits.remove_prefix(2);
  Bytes parsed;
  if (!from_hex(digits, parsed)) throw Unrepresentable{};
  return parsed;
}
template <class T>
T fixed(const json::value& value) {
  const Bytes parsed = bytes(value);
  if (parsed.size() != T{}.bytes.size()) throw Unrepresentable{};
  return from_bytes<T>(parsed);
}

inline TrieState read_state(const json::object& accounts) {
  StateChanges changes;
  for (const auto& [address, fields] : accounts) {
    const json::object& object = fields.as_object();
    const auto code = std::make_shared<const Code>(bytes(object.at("code")));
    AccountChange& change = changes[fixed<Address>(json::value(address))];
    change.account = Account{small_number(object.at("nonce")), number(object.at("balance")), keccak256(code->bytes())};
    change.code = code;
    for (const auto& [key, value] : object.at("storage").as_object()) {
      change.storage.emplace_back(*parse_uint256(key), number(value));
    }
  }
  TrieState state;
  state.apply(changes);
  return state;
}

/// A file's tests, or nothing where it is none, or not wholly there.
inline std::optional<json::object> read_tests(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  const std::string content{std::istreambuf_iterator<char>(file), {}};
  boost::system::error_code error;
  const json::value parsed = json::parse(content, error);
  if (error || !parsed.is_object()) return std::nullopt;
  return parsed.as_object();
}

/// All files with tests below the folders and files that are named.
inline std::vector<std::filesystem::path> find_files(const std::vector<std::string>& names) {
  std::vector<std::filesystem::path> files;
  for (const std::string& name : names) {
    if (!std::filesystem::is_directory(name)) {
      files.emplace_back(name);
      continue;
    }
    for (const auto& entry : std::filesystem::recursive_directory_iterator(name)) {
      if (entry.path().extension() == ".json") files.push_back(entry.path());
    }
  }
  std::ranges::sort(files);
  return files;
}

/// Counts by fork.
class Tally {
 public:
  void add(std::string_view fork, bool passed) {
    ++(passed ? counts_[std::string(fork)].first : counts_[std::string(fork)].second);
  }
  void add_unreadable(const std::filesystem::path& path) {
    std::cout << path.string() << ": cannot be read\n";
    ++unreadable_;
  }
  /// Prints them; false where something failed.
  bool report() const {
    bool good = true;
    for (const auto& [fork, count] : counts_) {
      std::cout << fork << ": " << count.first << " passed, " << count.second << " failed\n";
      good = good && count.second == 0;
    }
    if (unreadable_ != 0) std::cout << unreadable_ << " files cannot be read\n";
    return good;
  }

 private:
  std::map<std::string, std::pair<int, int>> counts_;
  int unreadable_ = 0;
};

}  // namespace asterism::ledgers
