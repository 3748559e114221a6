using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>What the kernel knows of connections and addresses, and their errors (manual 7.3.3).</summary>
internal static unsafe class KernelFetches
{
    private const int InfoSize = 104;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        // Offsets in struct tcp_info.
        Info("fc_unacked", 24), Info("fc_sacked", 28), Info("fc_lost", 32), Info("fc_retrans", 36),
            Info("fc_fackets", 40),
        Info("fc_rtt", 68, time: true), Info("fc_rttvar", 72, time: true), Info("fc_reordering", 88),
        Info("bc_rtt", 68, time: true, server: true), Info("bc_rttvar", 72, time: true, server: true),
        new("fc_err_name", "", SampleType.Str, SampleSource.ClientAddress,
            static (c, _, ref s) => s.SetCopy(c, ConnectionErrors.Name(c.ClientError))),
        new("src_is_local", "", SampleType.Bool, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => IsLocal(c, c.Source, ref s)),
        new("fc_src_is_local", "", SampleType.Bool, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => IsLocal(c, c.ConnectionSource, ref s)),
        new("dst_is_local", "", SampleType.Bool, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                c.LoadDestination() && IsLocal(c, c.Destination, ref s)),
        new("fc_dst_is_local", "", SampleType.Bool, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) =>
            {
                var destination = c.LoadConnectionDestination();
                return SampleScope.Family(destination) != 0 && IsLocal(c, destination, ref s);
            }),
        new("fc_rcvd_proxy", "", SampleType.Bool, SampleSource.ClientAddress, ReceivedProxy),
        new("fc_pp_authority", "", SampleType.Str, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => c.Stream?.ProxyAuthority is { } a && s.SetCopy(c, a)),
        new("fc_pp_unique_id", "", SampleType.Str, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => c.Stream?.ProxyUniqueId is { } id && s.SetCopy(c, id)),
        new("fc_err", "", SampleType.Sint, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => Error(c.ClientError, ref s)),
        new("fc_err_str", "", SampleType.Str, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => ErrorText(c, c.ClientError, ref s)),
        new("bc_err", "", SampleType.Sint, SampleSource.ServerAddress,
            static (c, _, ref s) => OfServer(c) is { } error && Error(error, ref s)) { NeedsStream = true },
        new("bc_err_str", "", SampleType.Str, SampleSource.ServerAddress,
            static (c, _, ref s) => OfServer(c) is { } error && ErrorText(c, error, ref s)) { NeedsStream = true },
        new("bc_err_name", "", SampleType.Str, SampleSource.ServerAddress, static (c, _, ref s) =>
            OfServer(c) is { } error && s.SetCopy(c, ConnectionErrors.Name(error))) { NeedsStream = true },
    ];

    private static ConnectionError? OfServer(SampleScope scope)
    {
        if (scope.ServerFd >= 0 || scope.Stream is { IsConnected: true })
        {
            return ConnectionError.None;
        }

        return scope.Stream?.ServerError;
    }

    /// <summary>Creates a fetch for a field of TCP_INFO. Times are in ms, unless the argument is "us".</summary>
    private static FetchEntry Info(string name, int offset, bool time = false, bool server = false) => new(
        name, "[string]", SampleType.Sint, SampleSource.ClientAddress,
        (SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        {
            byte* info = stackalloc byte[InfoSize];
            uint length = InfoSize;
            int fd = server ? scope.ServerFd : scope.ClientFd;
            if (fd < 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, &length) != 0)
            {
                return false;
            }

            uint value = *(uint*)(info + offset);
            sample.SetInteger(time && arguments[0]?.Text != "us" ? value / 1000 : value);
            return true;
        },
        time ? CheckUnit : null);

    private static string? CheckUnit(SampleArguments arguments, SampleContext context)
    {
        if (arguments[0]?.Text is null or "" or "ms" or "us")
        {
            return null;
        }

        return $"expects 'us' or 'ms', got '{arguments[0]!.Text}'";
    }

    /// <summary>
    /// Tests whether an address is local by connecting a UDP socket from it to itself. A bind alone is no proof,
    /// because ip_nonlocal_bind allows any address.
    /// </summary>
    private static bool IsLocal(SampleScope scope, in SocketAddressBytes address, ref Sample sample)
    {
        // In a candidate each client's address is local.
        scope.Running?.Trace?.Caveat(Trials.Caveat.State);
        bool local = true;
        int family = SampleScope.Family(address);
        if (family is AF_INET or AF_INET6)
        {
            var own = address;
            ((byte*)&own)[2] = 0;
            ((byte*)&own)[3] = 0;
            int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
            var chosen = own;
            uint size = (uint)sizeof(SocketAddressBytes);

            // IPv4 has no route from a foreign source. IPv6 has, so there the kernel must choose the source.
            bool isV4 = family == AF_INET || Sockets.Bytes(&own) is [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, ..];
            bool isConnected = fd >= 0 && (!isV4 || bind(fd, &own, size) == 0) && connect(fd, &own, size) == 0;
            local = isConnected
                && getsockname(fd, &chosen, &size) == 0
                && Sockets.Bytes(&chosen).SequenceEqual(Sockets.Bytes(&own));
            if (fd >= 0)
            {
                _ = close(fd);
            }
        }

        sample.SetBool(local);
        return true;
    }

    private static bool ReceivedProxy(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetBool(scope.Stream is { ReceivedProxy: true });
        return true;
    }

    private static bool Error(ConnectionError error, ref Sample sample)
    {
        sample.SetInteger((int)error);
        return true;
    }

    private static bool ErrorText(SampleScope scope, ConnectionError error, ref Sample sample) =>
        sample.SetCopy(scope, System.Text.Encoding.ASCII.GetBytes(ConnectionErrors.Text(error)));
}
