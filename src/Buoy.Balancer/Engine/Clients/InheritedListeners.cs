using System.Buffers.Binary;
using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Listening sockets that an older process handed over. Each is taken by the bind line that means the same address on
/// the same interface; what nobody took is closed.
/// </summary>
internal sealed class InheritedListeners
{
    private const string Udp = "udp@";

    private readonly List<(int Fd, string Address, string Interface)> _sockets = [];

    /// <summary>Takes over the descriptors; those that are no sockets are closed.</summary>
    public void Add(IEnumerable<ListeningSocket> sockets)
    {
        foreach (var s in sockets)
        {
            byte[] address = DescriptorPassing.LocalAddress(s.Fd);
            if (address.Length == 0)
            {
                ProcessControl.Close(s.Fd);
                continue;
            }

            _sockets.Add((s.Fd, (DescriptorPassing.IsStream(s.Fd) ? "" : Udp) + Name(address), s.Interface));
        }
    }

    /// <summary>Removes and returns all sockets for a bind line, ready to accept.</summary>
    public List<int> Take(BalancerConfig config, BindConfig bind)
    {
        string? wanted = bind.EndPoint is { } end ? Name(end) : bind.UnixPath;
        var found = new List<int>();
        for (int i = 0; i < _sockets.Count && wanted is not null; i++)
        {
            var s = _sockets[i];
            if (s.Address == wanted && s.Interface == (bind.Interface ?? ""))
            {
                _sockets.RemoveAt(i--);
                if (ListenerFactory.Refresh(s.Fd, config, bind))
                {
                    found.Add(s.Fd);
                }
                else
                {
                    ProcessControl.Close(s.Fd);
                }
            }
        }

        return found;
    }

    /// <summary>Removes and returns all UDP sockets of an address.</summary>
    public int[] TakeDatagrams(IPEndPoint end, string? device)
    {
        var found = _sockets.FindAll(s => s.Address == Udp + Name(end) && s.Interface == (device ?? ""));
        _ = _sockets.RemoveAll(found.Contains);
        return [.. found.Select(static s => s.Fd)];
    }

    /// <summary>Closes what is left.</summary>
    public void CloseRest()
    {
        _sockets.ForEach(s => ProcessControl.Close(s.Fd));
        _sockets.Clear();
    }

    private static string Name(IPEndPoint end) => $"{end.Address}:{end.Port}";

    /// <summary>
    /// Formats a socket address as the configuration writes it. A Unix path loses the ".PID.tmp" that it was bound
    /// with.
    /// </summary>
    private static string Name(byte[] address)
    {
        switch (BinaryPrimitives.ReadUInt16LittleEndian(address))
        {
            case DataSyscalls.AF_INET when address.Length >= 8:
                return Name(new IPEndPoint(new IPAddress(address.AsSpan(4, 4)), Port()));
            case DataSyscalls.AF_INET6 when address.Length >= 24:
                return Name(new IPEndPoint(new IPAddress(address.AsSpan(8, 16)), Port()));
            case DataSyscalls.AF_UNIX when address.Length > 2:
                var bytes = address.AsSpan(2);
                bool isAbstract = bytes[0] == 0;
                int end = isAbstract ? bytes[1..].IndexOf((byte)0) + 1 : bytes.IndexOf((byte)0);
                string path = Encoding.UTF8.GetString(end > 0 ? bytes[..end] : bytes);
                if (isAbstract && end == 0)
                {
                    path += "\0"; // An abnsz@ name is not padded.
                }

                string[] parts = path.Split('.');
                if (!isAbstract && parts.Length > 2 && parts[^1] == "tmp" && parts[^2].All(char.IsAsciiDigit))
                {
                    return string.Join('.', parts[..^2]);
                }

                return path;
            default:
                return "";
        }

        int Port() => BinaryPrimitives.ReadUInt16BigEndian(address.AsSpan(2));
    }
}
