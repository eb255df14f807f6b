#include "services/queues/cli/broker_url.h"

#include <algorithm>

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

}  // namespace

Result<BrokerUrl> BrokerUrl::parse(std::string_view text) {
  const BrokerScheme* scheme =
      std::ranges::find_if(broker_schemes, [&](const BrokerScheme& each) { return text.starts_with(each.prefix); });
  if (scheme == std::end(broker_schemes))
    return fail(ErrorCode::invalid_argument,
                "a broker's URL begins with amqp:// for RabbitMQ, activemq:// or artemis://; with TLS, amqps://, "
                "activemq+ssl:// or artemis+ssl://");
  text.remove_prefix(scheme->prefix.size());
  const UrlLogin login = take_url_login(text);
  if (text.ends_with('/')) text.remove_suffix(1);
  if (text.find_first_of("/?#") != text.npos)
    return fail(ErrorCode::invalid_argument, "the URL ends with its port: choose a virtual host with --vhost");
  const std::optional<Address> address = Address::parse(text, scheme->port);
  if (!address)
    return fail(ErrorCode::invalid_argument, "a URL looks like {}user:password@host:{}", scheme->prefix, scheme->port);
  return BrokerUrl{.kind = scheme->kind,
                   .tls = scheme->tls,
                   .address = *address,
                   .user = login.user,
                   .password = login.password.value_or("")};
}

}  // namespace asterism::queues::moving
