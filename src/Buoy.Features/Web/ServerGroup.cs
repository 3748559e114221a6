using System.Net;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Web;

/// <summary>The server lines that lead to one address and port. To the operator they are one server.</summary>
internal sealed class ServerGroup
{
    /// <summary>
    /// The lines that decide the server's state: all lines, except one in state NOLB (no new clients) if another line
    /// of its backend is up.
    /// </summary>
    private readonly List<ServerRow> _deciding;

    private ServerGroup(string key, List<ServerRow> lines)
    {
        Key = key;
        Lines = lines;
        _deciding = lines.FindAll(line => !IsStopping(line) || !lines.Exists(o => o.Proxy == line.Proxy && o.IsUp));
    }

    public string Key { get; }

    public IReadOnlyList<ServerRow> Lines { get; }

    public string Name => Lines[0].Name;

    public bool IsUp => _deciding.TrueForAll(static line => line.IsUp);

    public bool IsDown => _deciding.Exists(static line => line.IsDown);

    /// <summary>Whether an operator, and no check, keeps it from clients.</summary>
    public bool IsTakenOut => Worst.State is "MAINT" or "DRAIN";

    /// <summary>The line whose state and check are shown.</summary>
    public ServerRow Worst => _deciding.Find(static line => line.IsDown)
        ?? _deciding.Find(static line => !line.IsUp) ?? _deciding[0];

    public Health Health
    {
        get
        {
            if (IsUp)
            {
                return Health.Good;
            }

            if (IsDown && !_deciding.Exists(static line => line.IsUp))
            {
                return Health.Critical;
            }

            return Health.Warning;
        }
    }

    /// <summary>
    /// The worst line's state. If other lines are in a different state, it also names the backends to which it applies.
    /// </summary>
    public string State
    {
        get
        {
            const int Named = 3;
            var worst = Worst;
            var alike = _deciding.FindAll(line => line.IsUp == worst.IsUp && line.IsDown == worst.IsDown);
            var backends = alike.Select(static line => line.Proxy).Distinct().ToList();
            if (alike.Count == _deciding.Count)
            {
                return worst.State;
            }

            string rest = backends.Count > Named ? $" and {backends.Count - Named} more" : "";
            return $"{worst.State} in {string.Join(", ", backends.Take(Named))}{rest}";
        }
    }

    public static List<ServerGroup> Of(IEnumerable<ServerRow> lines) =>
        [.. lines.GroupBy(KeyOf).Select(static same => new ServerGroup(same.Key, [.. same]))];

    /// <summary>Returns a key that is equal for lists of the same servers, in any order.</summary>
    public static string KeyOf(IEnumerable<ServerGroup> servers) =>
        string.Join(' ', servers.Select(static server => server.Key).Order(StringComparer.Ordinal));

    public static string UpOf(List<ServerGroup> servers) => $"{servers.Count(static s => s.IsUp)} of {servers.Count}";

    private static bool IsStopping(ServerRow line) => line.State.StartsWith("NOLB", StringComparison.Ordinal);

    /// <summary>
    /// Returns the line's address, or BACKEND/SERVER if the address does not identify a server: free slots and
    /// unresolved names share a placeholder address, and a line without a port uses the port that the client connected
    /// to.
    /// </summary>
    private static string KeyOf(ServerRow line)
    {
        bool hasAddress = IPEndPoint.TryParse(line.Address, out var at) && at.Port != 0
            && !at.Address.Equals(IPAddress.Any) && !at.Address.Equals(IPAddress.IPv6Any);
        return hasAddress ? line.Address : $"{line.Proxy}/{line.Name}";
    }
}
