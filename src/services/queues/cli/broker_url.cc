#include "services/queues/cli/broker_url.h"

#include <algorithm>

#include "front/http/http_message.h"
#include "front/http/url.h"

namespace asterism::queues::moving {

namespace {

struct BrokerScheme {
  std::string_view prefix;
  BrokerKind kind;
  uint16_t port;
  bool tls = false;
};

constexpr BrokerScheme broker_schemes[] = {
    {.prefix = "amqp://", .kind = BrokerKind::rabbitmq, .port = 5672},
    {.prefix = "amqps://", .kind = BrokerKind::rabbitmq, .port = 5671, .tls = true},
    {.prefix = "activemq://", .kind = BrokerKind::activemq, .port = 5672},
    {.prefix = "activemq+ssl://", .kind = BrokerKind::activemq, .port = 5671, .tls = true},
    {.prefix = "artemis://", .kind = BrokerKind::artemis, .port = 61616},
    {.prefix = "artemis+ssl://", .kind = BrokerKind::artemis, .port = 61616, .tls = true}};

/// A text with a malformed escape stands for itself.
std::string unescaped_login(std::string_view text) { return percent_decode(text, false).value_or(std::string(text)); }

}  // namespace

Result<BrokerUrl> BrokerUrl::parse(std::string_view text) {
  const BrokerScheme* scheme =
      std::ranges::find_if(broker_schemes, [&](const BrokerScheme& each) { return text.starts_with(each.prefix); });
  if (scheme == std::end(broker_schemes))
    return fail(ErrorCode::invalid_argument,
                "a broker's URL begins with amqp:// for RabbitMQ, activemq:// or artemis://; with TLS, amqps://, "
                "activemq+ssl:// or artemis+ssl://");
  text.remove_prefix(scheme->prefix.size());
  BrokerUrl url{.kind = scheme->kind, .tls = scheme->tls};
  if (const size_t at = text.rfind('@'); at != text.npos) {
    const std::string_view login = text.substr(0, at);
    const size_t colon = login.find(':');
    url.user = unescaped_login(login.substr(0, colon));
    if (colon != login.npos) url.password = unescaped_login(login.substr(colon + 1));
    text.remove_prefix(at + 1);
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.find_first_of("/?#") != text.npos)
    return fail(ErrorCode::invalid_argument, "the URL ends with its port: choose a virtual host with --vhost");
  const Result<Url> server = parse_url(fmt::format("http://{}", text));
  if (!server)
    return fail(ErrorCode::invalid_argument, "a URL looks like {}user:password@host:{}", scheme->prefix, scheme->port);
  url.address = server->address;
  if (!text.contains(':') || text.ends_with(']')) url.address.port = scheme->port;
  return url;
}

}  // namespace asterism::queues::moving
