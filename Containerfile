# One node, from the Debian package: build that first with `ninja -C build/release deb`. See docs/cluster.md.
FROM debian:12
COPY build/release/asterism_*.deb /tmp/
RUN apt-get update \
 && apt-get install -y --no-install-recommends systemd-standalone-sysusers /tmp/asterism_*.deb \
 && rm -r /tmp/asterism_*.deb /var/lib/apt/lists/* \
 && install -d -o asterism -g asterism /data
USER asterism
WORKDIR /data
VOLUME /data
ENTRYPOINT ["asterism"]
CMD ["up", "--listen", "0.0.0.0", "--advertise", "localhost", "--tls", "--authentication"]
