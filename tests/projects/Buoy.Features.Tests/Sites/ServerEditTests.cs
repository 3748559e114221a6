using System.Net;
using Buoy.Features.Sites.Editing;

namespace Buoy.Features.Tests;

public sealed class ServerEditTests
{
    private static readonly IPEndPoint Address = IPEndPoint.Parse("10.0.0.7:80");

    [Theory]
    [InlineData("debian-tabs", "app03", "check\n\tserver app03 10.0.0.7:80 check\n#")]
    [InlineData("listen", "server3", "\n    server server3 10.0.0.7:80 check cookie server3 weight 10\n")]
    [InlineData("variables", "app3", "\n    server app3 10.0.0.7:80 check inter \"${INTER-2s}\"\n")]
    [InlineData("dual-stack-and-stats", "app3", "id 12\n    server app3 10.0.0.7:80\n    server sorry")]
    public void Server_GetsTheOthersOptions_AndGoesWithoutATrace(string style, string name, string expected)
    {
        using var file = new EditedFile(EditedFile.Style(style));
        file.Edit(draft => Assert.Equal(name, new ServerEdits(draft, "app").Add(Address, null)));
        Assert.Contains(expected, file.Text);
        Assert.Equal(name, new ServerEdits(file.Read(), "app").NameOf(Address));
        file.Edit(draft => new ServerEdits(draft, "app").Remove(name));
        Assert.Equal(EditedFile.Style(style), file.Text);
    }

    [Theory]
    [InlineData("server app3 10.0.0.3:80 check send-proxy")]
    [InlineData("default-server send-proxy\n    server app3 10.0.0.3:80 check")]
    [InlineData("server-template t 2 10.0.0.3:80 check")]
    [InlineData(".if 1\n    server app3 10.0.0.3:80 check\n.endif")]
    public void Server_BesideUnlikeOnes_IsLeftToTheOperator(string lines)
    {
        using var file = new EditedFile($"{EditedFile.Style("old-redirect")}    {lines}\n");
        var edits = new ServerEdits(file.Read(), "app");
        var refusal = Assert.Throws<AmbiguousEditException>(() => edits.Add(Address, null));
        Assert.Contains("10.0.0.7:80", Assert.Single(refusal.Lines));
    }

    [Fact]
    public void Share_ChangesOnlyTheWeights()
    {
        string text = EditedFile.Style("variables");
        using var file = new EditedFile(text);
        file.Edit(static draft => new ServerEdits(draft, "app").Share("app2", ServerShare.Parse("5%")));
        Assert.Equal(text.Replace("\" # Zürich", "\" weight 19 # Zürich"), file.Text);
        file.Edit(static draft => new ServerEdits(draft, "app").Share("app1", ServerShare.Parse("80%")));
        Assert.Equal(text.Replace("\" # Zürich", "\" weight 4 # Zürich"), file.Text);
    }

    [Fact]
    public void Weights_GiveTheShare_AndKeepTheProportions() => Assert.All(Enumerable.Range(1, 500), static seed =>
    {
        var random = new Random(seed);
        int unit = random.Next(1, 60), percent = random.Next(1, 91);
        int[] others = [.. Enumerable.Range(0, random.Next(1, 7)).Select(_ => unit * random.Next(1, 4))];
        var (own, scaled) = new ServerShare(percent).Weights(others);
        Assert.InRange(100.0 * own / (own + scaled.Sum()), percent - 0.5, percent + 0.5);
        Assert.All(scaled.Append(own), static weight => Assert.InRange(weight, 1, 256));
        Assert.Equal(others.Select(weight => weight * scaled[0]), scaled.Select(weight => weight * others[0]));
    });

    [Theory]
    [InlineData("5")]
    [InlineData("100%")]
    [InlineData("-1%")]
    [InlineData("NaN%")]
    [InlineData("5%\n  server x")]
    [InlineData("0.01%")]
    public void Share_ThatNoWeightsGive_IsRefused(string typed) =>
        Assert.Throws<FormatException>(() => ServerShare.Parse(typed).Weights([1, 1]));
}
