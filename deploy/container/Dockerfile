# docker build -f deploy/container/Dockerfile -t weir:0.4.0 .
# Without a command it is configured like Apache Kafka's image; or name weir-broker or weir-controller with its arguments.
ARG BASE=debian:12-slim

FROM $BASE AS build
WORKDIR /weir
COPY . .
RUN deploy/setup.sh build deb && make -j"$(nproc)" deb

FROM $BASE
LABEL org.opencontainers.image.title=weir org.opencontainers.image.version=0.4.0
COPY --from=build /weir/build/weir_*.deb /weir/deploy/container/add-kafka-paths /tmp/
RUN useradd --system --uid 10001 --user-group --no-create-home --home-dir /var/lib/weir --shell /usr/sbin/nologin weir \
 && apt-get update && apt-get install -y --no-install-recommends /tmp/weir_*.deb ca-certificates libsasl2-modules-gssapi-mit \
 && /tmp/add-kafka-paths && chown -R weir:weir /opt/kafka/config /etc/kafka /mnt/shared/config \
 && rm -rf /tmp/* /var/lib/apt/lists/* && install -d -o weir -g weir /var/lib/weir /var/lib/kafka/data
COPY deploy/container/weir-container /usr/bin/
USER 10001
VOLUME /var/lib/weir
EXPOSE 9092 9093 9404
STOPSIGNAL SIGTERM
CMD ["weir-container"]
