/** A Perl program that sends a datagram through the outer interface to the port in its argument, at 127.0.0.1 and ::1. */
export const LOOPBACK_PROBE = String.raw`use Socket qw(:all);
open my $list, "<", "/proc/net/route";
my ($interface) = map { /^(\S+)\t00000000/ } <$list>;
my %addresses = (AF_INET, pack_sockaddr_in($ARGV[0], INADDR_LOOPBACK), AF_INET6, pack_sockaddr_in6($ARGV[0], IN6ADDR_LOOPBACK));
while (my ($family, $address) = each %addresses) {
  socket my $socket, $family, SOCK_DGRAM, 0 or next;
  setsockopt $socket, SOL_SOCKET, 25, $interface or die "SO_BINDTODEVICE: $!";
  send $socket, "from the job", 0, $address;
}`;
