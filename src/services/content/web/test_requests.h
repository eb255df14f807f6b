// For tests: requests, as the server's decoder makes them.
#pragma once

#include "front/http/http_message.h"

namespace asterism::content::web {

/// `headers`: lines without the last line end. Without a Host among them, it is an address.
inline HttpRequest test_request(std::string_view target, std::string headers = "", std::string_view method = "GET") {
  if (!headers.empty()) headers += "\r\n";
  if (!headers.starts_with("Host:")) headers += "Host: 127.0.0.1:8180\r\n";
  Bytes head = fmt::format("{} {} HTTP/1.1\r\n{}\r\n", method, target, headers);
  HttpRequestDecoder decoder;
  decoder.feed(head).value();
  return decoder.take();
}

}  // namespace asterism::content::web
