// Edits a definitions file on its way from one broker to another.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

namespace asterism::queues::moving {

struct Selection {
  std::optional<std::string> vhost{};  // none: all
  std::vector<std::string> queues{};   // of that virtual host; none: all

  bool has_queue(std::string_view its_vhost, std::string_view name) const;
};

/// Of one virtual host: its exchanges and policies, and the selected queues with their bindings.
boost::json::object selected_definitions(const boost::json::object& file, const Selection& selection);
/// Removes or renames what RabbitMQ would refuse or misread. Returns a note for each removal.
std::vector<std::string> adapt_to_rabbitmq(boost::json::object& file);

}  // namespace asterism::queues::moving
