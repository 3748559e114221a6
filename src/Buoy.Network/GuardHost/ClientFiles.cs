using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux.Processes;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// One file for each floating IP with the connections that this node knows. Format 1:
/// <code>
/// "buoy clients 1\n\0" | the floating IP as IPv6, 16 | any number of (client, its port, our port)
/// </code>
/// A record has 8 bytes, or 32 with IPv6, so none crosses a sector. The file is overwritten in place and never synced:
/// the kernel writes it about twice a minute, however often it changes. After a power cut each record is old, new or
/// zero, and an old one does no harm. Records of zeros fill its last page. A thread of its own keeps a slow disk away
/// from the daemon's loop.
/// </summary>
/// <param name="problem">Gets error messages. It may be called on any thread.</param>
public sealed class ClientFiles(string directory, Action<string> problem) : IClientStore, IDisposable
{
    private const int HeaderBytes = 32, PageBytes = 4096, TryAgainMs = 5000, HangMs = 10_000;
    private readonly ConcurrentDictionary<string, Contents> _waiting = [];
    private readonly AutoResetEvent _wake = new(false);
    private Task? _thread;
    private volatile bool _isEnding;

    private sealed record Contents(IPAddress? Address, IReadOnlyCollection<FlowKey> Flows);

    private static ReadOnlySpan<byte> Magic => "buoy clients 1\n\0"u8;

    /// <inheritdoc/>
    public IReadOnlyCollection<FlowKey> Load(string resource, IPAddress address)
    {
        string path = Path.Combine(directory, resource);
        try
        {
            byte[] bytes = File.Exists(path) ? File.ReadAllBytes(path) : [];
            bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
            if (!bytes.AsSpan().StartsWith(Header(address)))
            {
                return [];
            }

            return [.. bytes.Skip(HeaderBytes).Chunk(RecordBytes(v4)).Where(r => r.Length == RecordBytes(v4))
                .Select(r => FlowKey.Read(r.AsSpan(0, FlowKey.Bytes(v4)))).Where(static f => f.Port != 0)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problem($"{path} cannot be read, so clients from before this start get no reset: {e.Message}");
            return [];
        }
    }

    /// <inheritdoc/>
    public void Save(string resource, IPAddress? address, IReadOnlyCollection<FlowKey> flows)
    {
        if (_isEnding)
        {
            return;
        }

        _waiting[resource] = new Contents(address, flows);
        _thread ??= Threads.StartWhenPossible("client-files", Work, 256 << 10);
        _ = _wake.Set();
    }

    /// <summary>Waits until everything that was saved is written, unless the disk hangs.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _ = _wake.Set();
        if (_thread?.Wait(HangMs) != false)
        {
            _wake.Dispose();
        }
    }

    private static int RecordBytes(bool v4) => v4 ? 8 : 32;

    private static byte[] Header(IPAddress address) => [.. Magic, .. address.MapToIPv6().GetAddressBytes()];

    private void Work()
    {
        bool isLast = false, hasFailed = false;
        while (!isLast)
        {
            _ = _wake.WaitOne(_waiting.IsEmpty ? Timeout.Infinite : TryAgainMs);
            isLast = _isEnding;
            foreach (var file in _waiting)
            {
                string path = Path.Combine(directory, file.Key);
                try
                {
                    Write(path, file.Value);
                    _ = _waiting.TryRemove(file);
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    if (!hasFailed)
                    {
                        problem($"{path} cannot be written, so idle clients may get no reset if all nodes fail: "
                            + e.Message);
                    }

                    hasFailed = true;
                }
            }

            hasFailed &= !_waiting.IsEmpty;
        }
    }

    private void Write(string path, Contents contents)
    {
        if (contents is not { Address: { } address, Flows.Count: > 0 })
        {
            if (File.Exists(path))
            {
                File.Delete(path);
            }

            return;
        }

        bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
        const UnixFileMode own = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        _ = Directory.CreateDirectory(directory, own | UnixFileMode.UserExecute);
        using var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, UnixCreateMode = own, BufferSize = 1 << 16,
        });
        file.Write(Header(address));
        byte[] record = new byte[RecordBytes(v4)];
        foreach (var flow in contents.Flows.Distinct())
        {
            flow.ToBytes(v4).CopyTo(record, 0);
            file.Write(record);
        }

        // Pad the file to whole pages and set its length only if it shrinks. Setting the length costs a commit of the
        // file system's journal, even if it stays the same.
        file.Write(new byte[(PageBytes - (file.Position % PageBytes)) % PageBytes]);
        if (file.Length > file.Position)
        {
            file.SetLength(file.Position);
        }
    }
}
