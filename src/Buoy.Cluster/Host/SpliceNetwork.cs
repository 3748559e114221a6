using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>This node's interfaces and routes, as <see cref="SpliceService"/> needs them.</summary>
internal sealed class SpliceNetwork
{
    /// <summary>Loads the BPF programs. Throws <see cref="LinuxException"/> where this node cannot splice.</summary>
    public static SpliceService Open(ISpliceJournal journal, string folder, Action<string> log)
    {
        using var stack = new NetworkStack();
        int[] links = [.. stack.Links().Where(static l => l.HardwareType == 1).Select(static l => l.Index)];
        return new SpliceService(SpliceKernel.Open(links), new Routes().LinkTo, journal);
    }

    /// <summary>A former daemon left its programs attached. Their connections need a service, even when off.</summary>
    public static bool IsLeft() => false;

    /// <summary>
    /// The socket for a balancer that is about to start. A service that is opened later finds it in the folder.
    /// </summary>
    public static int? SocketForBalancer(SpliceService? service, string folder) => service?.Connect();

    /// <summary>The kernel's routes, asked on the splicer's thread; one answer holds for a while.</summary>
    private sealed class Routes
    {
        private const int HoldMs = 1000, Most = 4096;
        private readonly Dictionary<IPAddress, int> _known = [];
        private NetworkStack? _stack;
        private long _since;

        public int LinkTo(IPAddress address)
        {
            if (EventLoop.Now - _since > HoldMs || _known.Count > Most)
            {
                _known.Clear();
                _since = EventLoop.Now;
            }

            if (!_known.TryGetValue(address, out int link))
            {
                _stack ??= new NetworkStack();
                _known[address] = link = _stack.RouteTo(address)?.Interface ?? 0;
            }

            return link;
        }
    }
}
