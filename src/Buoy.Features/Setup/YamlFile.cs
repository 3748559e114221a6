using Buoy.Linux.Files;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Buoy.Features.Setup;

/// <summary>
/// Parses a user's YAML with limits on size and depth. YamlDotNet is recursive, and has no limits of its own.
/// </summary>
internal static class YamlFile
{
    private const int MaxLevels = 100;

    /// <exception cref="FormatException">It is no YAML, or exceeds a limit.</exception>
    public static YamlStream Parse(string text)
    {
        if (text.Length > InputFile.MaxMebibytes << 20)
        {
            throw new FormatException($"it is too large, expected at most {InputFile.MaxMebibytes} MiB of YAML");
        }

        try
        {
            CheckDepth(new Parser(new StringReader(text)));
            var stream = new YamlStream();
            stream.Load(new StringReader(text));
            return stream;
        }
        catch (YamlException e)
        {
            throw new FormatException($"line {e.Start.Line}: expected YAML: {e.Message}");
        }
        catch (InvalidOperationException)
        {
            throw new FormatException("expected YAML: a bracket or a quote is not closed");
        }
    }

    private static void CheckDepth(Parser parser)
    {
        // The stream and the document each open a level, which does not count.
        int depth = -2;
        while (parser.MoveNext() && parser.Current is { } next)
        {
            depth += next.NestingIncrease;
            if (depth > MaxLevels)
            {
                throw new FormatException($"line {next.Start.Line}: it is nested more than {MaxLevels} levels deep");
            }
        }
    }
}
