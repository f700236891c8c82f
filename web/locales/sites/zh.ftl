reason-cookies-rotated = 已被网站作废，请在浏览器的无痕窗口中重新导出，然后关闭该窗口
reason-login-rotated = 网站要求登录，但 { $file } 中的 Cookie 已被网站作废。请在浏览器的无痕窗口中重新导出，然后关闭该窗口。
reason-site-no-test = 只能测试 youtube.com、nicovideo.jp 和 bilibili.com。
