using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>Keys of session tickets that come from files (management manual 9.3).</summary>
internal static class CliTicketKeys
{
    public static CliReply Show(CliContext c, string[] w)
    {
        var all = Files(c);
        if (w.Length < 3)
        {
            return new CliReply("# id (file)\n" + string.Concat(all.Select(Name)));
        }

        List<(int Id, TicketKeys Keys)> meant = [];
        if (w[2] == "*")
        {
            meant = all;
        }
        else if (Find(all, w[2]) is { } one)
        {
            meant = [one];
        }

        if (meant.Count == 0 && w[2] != "*")
        {
            return CliReply.Error("No 'tls-ticket-keys' file has this name or number");
        }

        var s = new StringBuilder("# id secret\n");
        foreach (var file in meant)
        {
            s.Append("# ").Append(Name(file));
            for (int i = 0; i < file.Keys.Keys.Count; i++)
            {
                s.Append(CultureInfo.InvariantCulture, $"{file.Id}.{i} {Convert.ToBase64String(file.Keys.Keys[i])}\n");
            }
        }

        return new CliReply(s.ToString());
    }

    public static CliReply Set(CliContext c, string[] w)
    {
        if (w.Length < 5)
        {
            return CliReply.Error(
                "'set ssl tls-key' expects the name or number of a key file, and then a key in base64.");
        }

        if (Find(Files(c), w[3]) is not { } file)
        {
            return CliReply.Error("No 'tls-ticket-keys' file has this name or number");
        }

        byte[] key = new byte[w[4].Length];
        if (!Convert.TryFromBase64String(w[4], key, out int length))
        {
            return CliReply.Error("The key is not valid base64.");
        }

        if (file.Keys.Add(key[..length]))
        {
            return CliReply.Note("TLS ticket key updated!");
        }

        return CliReply.Error("The key must be as long as the others in its file.");
    }

    private static List<(int Id, TicketKeys Keys)> Files(CliContext c) => [.. c.Plane.State.Config.Binds
        .Select(static b => b.Tls?.Tickets).OfType<TicketKeys>().Distinct().Select(static (keys, i) => (i, keys))];

    private static (int Id, TicketKeys Keys)? Find(List<(int Id, TicketKeys Keys)> all, string name)
    {
        int at = name.StartsWith('#') ? Units.Atoi(name[1..]) : all.FindIndex(f => f.Keys.File == name);
        return at >= 0 && at < all.Count ? all[at] : null;
    }

    private static string Name((int Id, TicketKeys Keys) file) =>
        string.Create(CultureInfo.InvariantCulture, $"{file.Id} ({file.Keys.File})\n");
}
