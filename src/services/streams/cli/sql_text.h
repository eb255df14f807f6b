// The answers of the routes of streams (services/streams/service/routes.h) as text for people. Pure. No text ends with
// a line feed.
#pragma once

#include <boost/json/object.hpp>

#include "services/streams/cli/sql_script.h"

namespace asterism {

/// An aligned table with its count of rows, or the tag of a statement that yields no rows.
std::string sql_result_text(const boost::json::object& result, bool colours);
/// An error or notice, with its hint, and with the line of `piece` that its position is in.
std::string sql_report_text(std::string_view severity, const boost::json::object& report, const SqlPiece& piece);

/// The name and kind of each relation, and what it reads.
std::string relations_text(const boost::json::array& relations, bool colours);
/// The columns, options and definition of a relation.
std::string relation_text(const boost::json::object& relation, bool colours);
/// The status of each of these materialized views, and then their problems.
std::string views_text(const boost::json::array& views, bool colours);
/// How far a view has read, in one line.
std::string view_progress_text(const boost::json::object& view);

}  // namespace asterism
