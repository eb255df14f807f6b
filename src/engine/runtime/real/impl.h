// Declarations that the sources of this folder share. Includes Boost.Asio, so no other folder may include it.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <optional>

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/direct_writes.h"
#include "engine/runtime/real/thread_pool.h"

namespace asterism {

Address address_of(const auto& endpoint) { return {endpoint.address().to_string(), endpoint.port()}; }

template <class Protocol>
Result<typename Protocol::endpoint> endpoint_of(const Address& address) {
  boost::system::error_code error;
  const auto ip = boost::asio::ip::make_address(address.host, error);
  if (error) return fail(ErrorCode::invalid_argument, "'{}' is not a literal IP address", address.host);
  return typename Protocol::endpoint(ip, address.port);
}

std::unique_ptr<Network> make_real_network(RealCore::Impl& core);
/// `deal`, unless empty, sees each accepted socket first, and says whether it has passed it on. Errors: those of
/// Network::listen.
Result<std::unique_ptr<Listener>> make_real_listener(RealCore::Impl& core, const Address& address,
                                                     std::function<bool(int socket)> deal);
/// Of a TCP socket that another process has accepted. Errors: overloaded.
Result<std::unique_ptr<Stream>> make_accepted_stream(RealCore::Impl& core, Descriptor socket);
/// Of a connected socket. Errors: overloaded.
Result<std::unique_ptr<Stream>> make_real_stream(RealCore::Impl& core, Descriptor socket, Address local,
                                                 Address remote);
std::unique_ptr<Datagrams> make_real_datagrams(RealCore::Impl& core);
std::unique_ptr<Compute> make_real_compute(RealCore::Impl& core);
Result<std::unique_ptr<Disk>> make_real_disk(RealCore::Impl& core, const std::string& folder);

struct RealCore::Impl {
  Impl();
  ~Impl();
  /// Sleeps until there is something to do, then does it.
  void turn();
  void arm_timer();

  static constexpr size_t scratch_bytes = 256 << 10;

  RealClock clock;
  RealRandom random;
  boost::asio::io_context io{1};
  // Without it the loop would count as stopped for good once nothing was left to do.
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_going{io.get_executor()};
  Readiness& readiness = boost::asio::use_service<Readiness>(io);
  boost::asio::steady_timer timer{io};
  std::optional<Instant> timer_at;
  std::optional<boost::asio::signal_set> signals;
  std::function<void(int)> on_signal;
  Executor executor{clock};
  std::atomic<bool> stopped{false};
  std::unique_ptr<char[]> scratch;  // where streams read into before they know how much there is
  std::unique_ptr<Network> network;
  std::unique_ptr<Datagrams> datagrams;
  DirectWrites direct_writes{readiness};
  ThreadPool pool{4};
  std::unique_ptr<Compute> compute;

  void wait_for_signal();
};

}  // namespace asterism
