using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Tests.Acme;

public sealed class SharedSecretTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeSeconds(100);

    [Fact]
    public void Secrets_InAnyOrder_LeaveTheSameOnEveryNode()
    {
        SharedSecret[] all =
            [new("a", 1, 900, "old"), new("a", 2, 800, "x"), new("a", 2, 800, "y"), new("a", 3, 99, "")];
        for (int seed = 0; seed < 50; seed++)
        {
            var node = new SharedSecrets();
            new Random(seed).Shuffle(all);
            Array.ForEach(all, s => node.Take(SharedSecret.Read(s.Line)!, Now));
            Assert.Equal("y", Assert.Single(node.All).Text);

            // Else two nodes would tell each other for ever.
            Assert.All(all, s => Assert.False(node.Take(s, Now)));
        }
    }

    [Fact]
    public void File_WithADamagedLine_GivesTheOthersAndSaysWhere()
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, "1 a 1 900 !\n1 b 1 900 a2V5\n");
        var node = new SharedSecrets();
        string? problem = node.Load(file, Now);
        File.Delete(file);
        Assert.Equal($"{file}:1 is damaged, and was left out", problem);
        Assert.Equal("key", Assert.Single(node.All).Text);
    }
}
