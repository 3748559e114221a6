using System.Runtime.CompilerServices;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>One case of <c>rfc9113.txt</c> or <c>answers.txt</c>.</summary>
internal sealed record ProtocolCase(string Name, string[] Lines)
{
    public static IEnumerable<ProtocolCase> All(string file = "rfc9113.txt") =>
        File.ReadAllText(Path.Combine(Folder(), file)).Split("\n== ")[1..]
            .Select(text => text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            .Select(lines => new ProtocolCase(lines[0], lines[1..]));

    private static string Folder([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;

    public IEnumerable<string> Sent => Of('>');

    public IEnumerable<string> Expected => Of('<');

    /// <summary>What the other side's client gets.</summary>
    public IEnumerable<string> Client => Of('=');

    public bool Has(string word) => Lines.Contains(word);

    public int Setting(string name, int otherwise) =>
        Lines.FirstOrDefault(l => l.StartsWith($"{name} ", StringComparison.Ordinal)) is { } line
            ? int.Parse(line[(name.Length + 1)..], System.Globalization.CultureInfo.InvariantCulture) : otherwise;

    /// <summary>A line that ends with "*N" counts N times.</summary>
    private IEnumerable<string> Of(char mark) => Lines.Where(l => l[0] == mark).SelectMany(line =>
    {
        int star = line.LastIndexOf(" *", StringComparison.Ordinal);
        bool many = star > 0 && int.TryParse(line[(star + 2)..], out _);
        return Enumerable.Repeat(line[2..(many ? star : line.Length)], many ? int.Parse(line[(star + 2)..]) : 1);
    });
}

/// <summary>The connection's state machine against every rule of RFC 9113, and against damage.</summary>
public sealed class ProtocolTests
{
    public static TheoryData<string> Cases => [.. ProtocolCase.All().Select(c => c.Name)];

    [Fact]
    public void Upload_ThatIsLeftAfterItsResponse_IsResetWithoutAnError()
    {
        var connection = new Http2Connection(new Http2Scratch(new Http2Limits()), static () => new Http2Stream(), 1, 0);
        var text = new FrameText();
        ReadOnlySpan<byte> input =
            (byte[])[.. Http2Connection.Preface, .. text.Write("SETTINGS"), .. text.Write("HEADERS 1 post")];
        var stream = connection.Next(ref input, 0).Stream!;
        connection.SendBlock(stream, [0x88], ended: true);
        connection.Leave(stream, ErrorCode.Cancel);
        input = text.Write("DATA 1 zeros=16384");
        _ = connection.Next(ref input, 0);
        var output = connection.Output.Bytes;
        Assert.Equal(["RST_STREAM 1 NO_ERROR"], FrameText.Read(ref output));
    }

    [Fact]
    public void Window_OfTheConnection_IsAnnouncedWithTheFirstUpload()
    {
        var connection = new Http2Connection(new Http2Scratch(new Http2Limits()), static () => new Http2Stream(), 1, 0);
        Assert.Equal(FrameHeader.Size + FrameHeader.Read(connection.Output.Bytes).Length, connection.Output.Length);
        var text = new FrameText();
        string[] frames = ["SETTINGS", "HEADERS 1 post", "DATA 1 zeros=1"];
        ReadOnlySpan<byte> input = (byte[])[.. Http2Connection.Preface, .. frames.SelectMany(text.Write)];
        _ = connection.Next(ref input, 0);
        connection.Output.Clear();
        _ = connection.Next(ref input, 0);
        Assert.Equal(new FrameHeader(4, FrameType.WindowUpdate, 0, 0), FrameHeader.Read(connection.Output.Bytes));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void Client_ThatBreaksARule_IsTold(string name)
    {
        var one = ProtocolCase.All().Single(c => c.Name == name);
        var tools = new Http2Scratch(new Http2Limits
        {
            Streams = one.Setting("limit", 100), StreamWindow = one.Setting("window", 16384),
            Idle = one.Setting("idle", 1000) + 2, // the settings of the beginning, and their answer
        });
        var connection = new Http2Connection(tools, static () => new Http2Stream(), 1, 0);
        var text = new FrameText();
        var sent = new List<byte>();
        if (!one.Has("raw"))
        {
            sent.AddRange([.. Http2Connection.Preface, .. text.Write("SETTINGS"), .. text.Write("SETTINGS ACK")]);
        }

        sent.AddRange(one.Sent.SelectMany(text.Write));
        ReadOnlySpan<byte> input = sent.ToArray();
        while (connection.Next(ref input, 0) is { Kind: not Http2EventKind.None } met)
        {
            if (met.Kind == Http2EventKind.Failed)
            {
                break;
            }

            if (met.Kind == Http2EventKind.Request && one.Has("answers"))
            {
                connection.SendBlock(met.Stream!, [0x88], ended: true);
            }
        }

        var output = connection.Output.Bytes;
        Assert.Equal(one.Expected, FrameText.Read(ref output));
        Assert.Equal(one.Expected.Any(e => e.StartsWith("GOAWAY", StringComparison.Ordinal)), connection.IsOver);
    }
}
