using System.Text;

namespace Buoy.Balancer.Control.Cli;

/// <summary><c>show events</c>: the rings and what is in them (management manual 9.3).</summary>
internal static class CliEvents
{
    private const int Error = 3;

    public static CliReply Show(CliContext context, string[] words)
    {
        var rings = context.Plane.Rings;
        string name = words.Length > 2 ? words[2] : "";
        if (name.Length == 0)
        {
            var text = new StringBuilder(
                "These rings can be shown. With -w the command waits for events until you send a key, and -n skips old "
                + "ones.\n");
            text.Append("    stdout     : type=fd, 0 dropped, standard output (fd#1)\n");
            text.Append("    stderr     : type=fd, 0 dropped, standard output (fd#2)\n");
            foreach (var ring in rings.Values)
            {
                text.Append(System.Globalization.CultureInfo.InvariantCulture,
                    $"    {ring.Config.Name,-10} : type=buffer, {ring.Dropped} dropped, {ring.Config.Description}\n");
            }

            return new CliReply(text.ToString());
        }

        if (context.Session.Level < CliLevel.Operator)
        {
            return CliReply.Error("Permission denied");
        }

        if (name is "stdout" or "stderr")
        {
            return new CliReply("This ring keeps no events", Error);
        }

        if (!rings.TryGetValue(name, out var found))
        {
            return new CliReply("No such event sink", Error);
        }

        string options = string.Concat(words.Skip(3).Select(w => w.TrimStart('-')));
        if (words.Skip(3).Any(w => !w.StartsWith('-')) || options.AsSpan().ContainsAnyExcept('w', 'n'))
        {
            return new CliReply("unknown option", Error);
        }

        long from = options.Contains('n', StringComparison.Ordinal) ? found.End : 0;
        string kept = found.Dump(ref from);
        if (options.Contains('w', StringComparison.Ordinal))
        {
            context.Session.Follow(found, from);
        }

        return new CliReply(kept);
    }
}
