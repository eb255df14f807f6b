// JSON whose numbers keep every digit. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <string>

#include "engine/base/bytes.h"

namespace asterism {

/// Parses one value after the other.
class JsonParser {
 public:
  /// A number that is no integer of 64 bits becomes a string of this, which no text begins with, and the number as it
  /// was written.
  static constexpr char number_mark = '\xFF';

  JsonParser();
  ~JsonParser();
  JsonParser(JsonParser&&) noexcept;
  JsonParser& operator=(JsonParser&&) noexcept;

  /// Null where it is no JSON, which error() explains. The value is valid until the next call.
  const boost::json::value* parse(BytesView text);
  const std::string& error() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// Counts the keys in valid JSON. A parsed value has fewer if an object repeats one.
size_t count_written_keys(BytesView text);

}  // namespace asterism
