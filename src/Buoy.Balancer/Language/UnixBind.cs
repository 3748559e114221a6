namespace Buoy.Balancer.Language;

/// <summary><c>unix-bind</c>: the defaults for Unix sockets on bind lines (configuration manual 3.1).</summary>
internal sealed record UnixBind
{
    public string Prefix { get; init; } = "";

    public int? Mode { get; init; }

    public int? User { get; init; }

    public int? Group { get; init; }

    /// <summary>Returns the path with the prefix prepended. Abstract names get no prefix.</summary>
    public string? Path(string? path)
    {
        if (path is null || path.StartsWith('\0'))
        {
            return path;
        }

        return Prefix + path;
    }

    /// <summary>Parses a <c>unix-bind</c> line.</summary>
    public static void Parse(ParseContext context)
    {
        var bind = context.UnixBind;
        for (int i = 1; i < context.Words.Count; i += 2)
        {
            string value = context[i + 1];
            switch (context[i])
            {
                case "prefix":
                    bind = bind with { Prefix = value };
                    break;
                case "mode":
                    bind = bind with { Mode = Units.Octal(value) };
                    break;
                case "uid":
                    bind = bind with { User = context.Number(value) };
                    break;
                case "gid":
                    bind = bind with { Group = context.Number(value) };
                    break;
                case "user" when context.FindUser(value) is { } user:
                    bind = bind with { User = user };
                    break;
                case "group" when context.FindGroup(value) is { } group:
                    bind = bind with { Group = group };
                    break;
                case "user" or "group":
                    context.Alert($"'unix-bind' : '{value}' unknown {context[i]}.");
                    break;
                default:
                    context.Alert(
                        "'unix-bind' expects the options prefix, mode, user, uid, group or gid.");
                    return;
            }
        }

        context.UnixBind = bind;
    }
}
