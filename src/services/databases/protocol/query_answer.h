// A server's answer to a simple query, as the console gets it. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

class QueryAnswer {
 public:
  /// The limit on all values, names and notices together. Beyond it, further rows, results and notices are left out.
  static constexpr size_t bytes_max = 4 << 20;

  explicit QueryAnswer(size_t rows_max) : rows_max_(rows_max) {}

  /// Adds a message, whose body Link::receive_cut() may have truncated. A truncated row ends its result's rows.
  void add(const wire::Message& message);
  /// Whether ReadyForQuery has arrived, or an error that ends the session.
  bool is_complete() const { return is_complete_; }
  /// {"results": [{"columns": [{"name", "type"}], "rows", "tag", "truncated"}], "notices": [REPORT], "error": REPORT or
  /// null}, where a REPORT is {"state", "message", "hint", "position"}. Only common types have a name.
  boost::json::object take() &&;

 private:
  void describe(BytesView body);
  void add_row(const wire::Message& message);
  void complete(BytesView body);
  void add_notice(boost::json::object report);
  bool has_room_for(size_t bytes);

  const size_t rows_max_;
  size_t bytes_ = 0;
  boost::json::array results_, notices_;
  boost::json::value error_;
  boost::json::array columns_, rows_;  // of the statement that is being answered
  bool is_truncated_ = false;          // rows of that statement were left out
  bool has_left_out_ = false;          // results or notices were left out
  bool is_complete_ = false;
};

}  // namespace asterism::databases
