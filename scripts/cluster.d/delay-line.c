/*
 * Latency between the hosts of scripts/cluster, on kernels without netem.
 *
 *   delay-line MICROSECONDS ADDRESS NAMESPACE [ADDRESS NAMESPACE]...
 *
 * Makes the TUN device delay0 in each network namespace, goes into the background, and prints its process id. An IPv4 packet
 * that a host routes into its device comes out of the receiver's after the delay. The last byte of the destination address
 * names the receiver, because a host has the same on all of its links.
 *
 * The devices take TCP segments of 64 KiB, as a veth does. Still each packet is copied twice, and wakes this process.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
  HOSTS = 256,
  SLOTS = 2048,
  /* Offsets in what a device passes: the header for offloads, and then that of IPv4 (RFC 791). */
  IP_VERSION = sizeof(struct virtio_net_hdr),
  RECEIVER = IP_VERSION + 19,
  PACKET_BYTES = IP_VERSION + 65536,
};

static const int64_t SECOND_NANOS = 1000000000;

struct packet {
  int64_t due_nanos;
  ssize_t length;
  unsigned char bytes[PACKET_BYTES];
};

/* All packets wait equally long, so one queue keeps them in the order in which they are due. */
static struct packet queue[SLOTS];
static size_t first, waiting;

static struct pollfd devices[HOSTS];
static nfds_t device_count;
/* By the last byte of a host's addresses; 0: there is no such host. */
static int device_of[HOSTS];

static int64_t now_nanos(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * SECOND_NANOS + time.tv_nsec;
}

static void add_host(const char *address, const char *namespace) {
  struct in_addr parsed;
  if (!inet_aton(address, &parsed)) errx(2, "%s is no IPv4 address", address);
  int handle = open(namespace, O_RDONLY);
  if (handle < 0 || setns(handle, CLONE_NEWNET)) err(1, "cannot enter %s", namespace);
  close(handle);
  struct ifreq request = {.ifr_name = "delay0", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) || ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)) {
    err(1, "cannot make a TUN device (modprobe tun)");
  }
  device_of[ntohl(parsed.s_addr) % HOSTS] = device;
  devices[device_count++] = (struct pollfd){.fd = device, .events = POLLIN};
}

static void go_into_background(void) {
  pid_t child = fork();
  if (child < 0) err(1, "fork");
  if (child > 0) {
    printf("%d\n", child);
    exit(0);
  }
  setsid();
  int nothing = open("/dev/null", O_RDWR);
  for (int stream = 0; stream <= 2; stream++) dup2(nothing, stream);
}

/* Until a packet arrives or is due. While the queue is full, arrivals wait in their devices. */
static void await_work(void) {
  int64_t nanos = waiting ? queue[first].due_nanos - now_nanos() : SECOND_NANOS;
  if (nanos < 0) nanos = 0;
  struct timespec timeout = {nanos / SECOND_NANOS, nanos % SECOND_NANOS};
  ppoll(devices, waiting < SLOTS ? device_count : 0, &timeout, NULL);
}

static void receive(int device, int64_t delay_nanos) {
  while (waiting < SLOTS) {
    struct packet *packet = &queue[(first + waiting) % SLOTS];
    packet->length = read(device, packet->bytes, PACKET_BYTES);
    if (packet->length <= 0) return;
    packet->due_nanos = now_nanos() + delay_nanos;
    if (packet->length > RECEIVER && packet->bytes[IP_VERSION] >> 4 == 4 && device_of[packet->bytes[RECEIVER]]) waiting++;
  }
}

static void deliver_due(void) {
  for (; waiting && queue[first].due_nanos <= now_nanos(); waiting--, first = (first + 1) % SLOTS) {
    const struct packet *packet = &queue[first];
    /* A device that is not up yet refuses the packet, and TCP sends it again. */
    if (write(device_of[packet->bytes[RECEIVER]], packet->bytes, packet->length) < 0) continue;
  }
  if (!waiting) first = 0; /* these slots are in the processor's cache */
}

int main(int count, char **arguments) {
  if (count < 4 || count % 2 || count > 2 * HOSTS) errx(2, "usage: delay-line MICROSECONDS ADDRESS NAMESPACE...");
  int64_t delay_nanos = atol(arguments[1]) * 1000;
  for (int i = 2; i < count; i += 2) add_host(arguments[i], arguments[i + 1]);
  go_into_background();
  /* Else the timer's slack, and busy programs, would add to the delay. A container may refuse the priority. */
  prctl(PR_SET_TIMERSLACK, 1);
  sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
  for (;;) {
    await_work();
    for (nfds_t i = 0; i < device_count; i++) {
      if (devices[i].revents & (POLLERR | POLLNVAL)) return 1; /* the host has been removed */
      if (devices[i].revents & POLLIN) receive(devices[i].fd, delay_nanos);
    }
    deliver_due();
  }
}
