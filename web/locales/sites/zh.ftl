reason-cookies-rotated = 已被网站作废，请在浏览器的无痕窗口中重新导出，然后关闭该窗口
reason-login-rotated = 网站要求登录，但 { $file } 中的 Cookie 已被网站作废。请在浏览器的无痕窗口中重新导出，然后关闭该窗口。
reason-site-no-test = 只能测试 youtube.com、nicovideo.jp 和 bilibili.com。
reason-site-test-enough = 测试已收到足够的数据。
reason-site-test-list = 网站返回的是列表而不是视频。
reason-site-test-empty = 网站发来了空的媒体文件。
