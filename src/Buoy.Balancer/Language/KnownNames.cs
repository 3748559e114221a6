using System.Net;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Language;

/// <summary>
/// The addresses that the names in a cluster's ACLs had when this node last resolved them. A start without DNS uses
/// those, because a name that matched nobody would let requests pass a rule that denies.
/// </summary>
/// <param name="path">The file has a line <c>NAME ADDRESS</c> for each name, the least recently resolved first.</param>
public sealed class KnownNames(string path)
{
    /// <summary>Names that the present files no longer have stay for a way back.</summary>
    private const int MaxUnused = 1000;

    private readonly Dictionary<string, IPAddress> _used = [];

    /// <summary>The names that have not resolved, and never have on this node.</summary>
    public HashSet<string> Unknown { get; } = [];

    private OrderedDictionary<string, IPAddress> Stored => field ??= Read();

    /// <summary>Returns the address that this load has given to a name, or null.</summary>
    public IPAddress? AddressOf(string name) => _used.GetValueOrDefault(name);

    public void Note(string name, IPAddress address) => _used[name] = address;

    /// <summary>Returns the last address of a name that does not resolve, or null.</summary>
    public IPAddress? Recall(string name)
    {
        if ((AddressOf(name) ?? Stored.GetValueOrDefault(name)) is not { } address)
        {
            Unknown.Add(name);
            return null;
        }

        return _used[name] = address;
    }

    /// <summary>Call it after a load that has succeeded. It writes only if there is news.</summary>
    public void Save()
    {
        if (_used.All(name => name.Value.Equals(Stored.GetValueOrDefault(name.Key))))
        {
            return;
        }

        var unused = Stored.Where(name => !_used.ContainsKey(name.Key)).TakeLast(MaxUnused);
        string text = string.Concat(unused.Concat(_used).Select(static name => $"{name.Key} {name.Value}\n"));
        try
        {
            CreatePrivate(Path.GetDirectoryName(path)!);
            AtomicFile.Write(path, text, AtomicFile.OwnerOnly, flush: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not stop a balancer whose names have resolved. The next load tries again.
        }
    }

    /// <summary>A first start comes before the store, whose directories must not be open to all users.</summary>
    private static void CreatePrivate(string directory)
    {
        if (!Directory.Exists(directory))
        {
            CreatePrivate(Path.GetDirectoryName(directory)!);
            Directory.CreateDirectory(directory, FilePermissions.UserBits);
        }
    }

    private OrderedDictionary<string, IPAddress> Read()
    {
        OrderedDictionary<string, IPAddress> stored = [];
        try
        {
            foreach (string line in File.ReadLines(path))
            {
                if (line.Split(' ') is [var name, var text] && IPAddress.TryParse(text, out var address))
                {
                    stored[name] = address;
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // No name has been resolved here yet.
        }

        return stored;
    }
}
