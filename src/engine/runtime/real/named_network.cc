#include "engine/runtime/real/named_network.h"

#include <boost/asio/ip/tcp.hpp>

#include <deque>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr size_t addresses_max = 4;  // of a name that are tried

class NamedNetwork final : public Network {
 public:
  explicit NamedNetwork(RealCore& core) : network_(core.network()), resolver_(core.impl().io) {}
  ~NamedNetwork() override { *alive_ = false; }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override { return network_.listen(address); }

  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    error_code no_literal;
    (void)boost::asio::ip::make_address(address.host, no_literal);
    if (!no_literal) return network_.connect(address, std::move(done));
    auto callback = std::make_shared<Callback<std::unique_ptr<Stream>>>(std::move(done));
    resolver_.async_resolve(
        address.host, "", [this, alive = alive_, address, callback](const error_code& error, const auto& found) {
          if (!*alive) return;
          if (error)
            return (*callback)(
                fail(ErrorCode::not_found, "the name {} has no address: {}", address.host, error.message()));
          std::deque<Address> addresses;
          for (const auto& entry : found) {
            if (addresses.size() < addresses_max)
              addresses.push_back({entry.endpoint().address().to_string(), address.port});
          }
          try_next(std::move(addresses), callback);
        });
  }

 private:
  void try_next(std::deque<Address> addresses, std::shared_ptr<Callback<std::unique_ptr<Stream>>> done) {
    const Address next = std::move(addresses.front());
    addresses.pop_front();
    network_.connect(next, [this, alive = alive_, addresses = std::move(addresses), done](auto stream) mutable {
      if (!*alive) return;
      if (stream || addresses.empty()) return (*done)(std::move(stream));
      try_next(std::move(addresses), std::move(done));
    });
  }

  Network& network_;
  tcp::resolver resolver_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<Network> make_named_network(RealCore& core) { return std::make_unique<NamedNetwork>(core); }

}  // namespace asterism
