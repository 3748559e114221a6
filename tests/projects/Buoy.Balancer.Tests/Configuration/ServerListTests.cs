using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Tests.Configuration;

public sealed class ServerListTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Changes_GiveWhatAListGives_AndMoveNothingUnderAReader(int seed)
    {
        var random = new Random(seed);
        ServerList list = [];
        List<ServerConfig> model = [];
        for (int step = 0; step < 300; step++)
        {
            var server = new ServerConfig
            {
                Index = step, Proxy = 0, Id = step, Name = $"s{step}", Host = "", Port = 0, Place = default,
            };
            var reader = list.Span;
            ServerConfig[] before = [.. model];
            int at = random.Next(model.Count);
            switch (model.Count == 0 ? 0 : random.Next(4))
            {
                case 0 or 1:
                    list.Add(server);
                    model.Add(server);
                    break;
                case 2:
                    list.Put(at, server);
                    model[at] = server;
                    before[at] = server;
                    break;
                default:
                    list.Remove(model[at]);
                    model.RemoveAt(at);
                    break;
            }

            Assert.Equal(before, reader.ToArray());
            Assert.Equal(model, list);
            Assert.Equal(model, Enumerable.Range(0, list.Count).Select(i => list[i]));
        }
    }
}
